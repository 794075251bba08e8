package main

import (
	"os"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

// What a user sees who may read and write the keys of this topic, and no others.
func tellUsers(t *teller) {
	events := t.client.Watch(t.ctx, t.key(""), clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	<-events
	_, err := t.client.Put(t.ctx, t.key("a"), "one")
	t.sayError("put", err)
	t.say("event: %s", (<-events).Events[0].Kv.Value)
	_, err = t.client.Get(t.ctx, "other")
	t.sayError("get elsewhere", err)
	_, err = t.client.Get(t.ctx, t.key(""), clientv3.WithFromKey())
	t.sayError("get from the prefix on", err)
	_, err = t.client.Txn(t.ctx).Then(clientv3.OpPut(t.key("a"), "two")).Else(clientv3.OpDelete("other")).Commit()
	t.sayError("a branch elsewhere that does not run", err)
	refused := <-t.client.Watch(t.ctx, "other")
	t.sayError("watch elsewhere", refused.Err())
	session, err := concurrency.NewSession(t.client)
	t.must("session", err)
	mutex := concurrency.NewMutex(session, t.key("lock"))
	t.sayError("lock", mutex.Lock(t.ctx))
	t.sayError("unlock", mutex.Unlock(t.ctx))
	t.sayError("lock elsewhere", concurrency.NewMutex(session, "other").Lock(t.ctx))
	t.sayError("end of the session", session.Close())
	user, err := t.client.UserGet(t.ctx, os.Getenv("INTEROP_USER"))
	t.must("its own user", err)
	t.say("roles: %v", user.Roles)
	_, err = t.client.UserList(t.ctx)
	t.sayError("all users", err)
}
