package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/clientv3util"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

func (t *teller) pair(kv *mvccpb.KeyValue) string {
	if kv == nil {
		return "none"
	}
	created, modified := "0", "0"
	if kv.CreateRevision != 0 {
		created = t.since(kv.CreateRevision)
	}
	if kv.ModRevision != 0 {
		modified = t.since(kv.ModRevision)
	}
	name := strings.TrimPrefix(string(kv.Key), t.name+"/")
	return fmt.Sprintf("%q=%q created %s modified %s version %d leased %t",
		name, kv.Value, created, modified, kv.Version, kv.Lease != 0)
}

func (t *teller) sayGet(what string, got *clientv3.GetResponse, err error) {
	if err != nil {
		t.sayError(what, err)
		return
	}
	t.say("%s: at %s count %d more %t", what, t.since(got.Header.Revision), got.Count, got.More)
	for _, kv := range got.Kvs {
		t.say("  %s", t.pair(kv))
	}
}

func tellPut(t *teller) {
	first, err := t.client.Put(t.ctx, t.key("a"), "1")
	t.must("put", err)
	t.say("put: at %s prev %s", t.since(first.Header.Revision), t.pair(first.PrevKv))
	second, err := t.client.Put(t.ctx, t.key("a"), "2", clientv3.WithPrevKV())
	t.must("put", err)
	t.say("put: at %s prev %s", t.since(second.Header.Revision), t.pair(second.PrevKv))
	created, err := t.client.Put(t.ctx, t.key("b"), "", clientv3.WithPrevKV())
	t.must("put", err)
	t.say("put: at %s prev %s", t.since(created.Header.Revision), t.pair(created.PrevKv))

	lease, err := t.client.Grant(t.ctx, 100)
	t.must("grant", err)
	_, err = t.client.Put(t.ctx, t.key("leased"), "v", clientv3.WithLease(lease.ID))
	t.must("put with lease", err)
	_, err = t.client.Put(t.ctx, t.key("leased"), "w", clientv3.WithIgnoreLease())
	t.must("put ignoring the lease", err)
	_, err = t.client.Put(t.ctx, t.key("leased"), "", clientv3.WithIgnoreValue(), clientv3.WithLease(lease.ID))
	t.must("put ignoring the value", err)
	_, err = t.client.Put(t.ctx, t.key("was leased"), "v", clientv3.WithLease(lease.ID))
	t.must("put with lease", err)
	_, err = t.client.Put(t.ctx, t.key("was leased"), "w")
	t.must("put without lease", err)
	_, err = t.client.Put(t.ctx, t.key("\x00\xff bytes \xfe"), "\xff\x00\xfe")
	t.must("put of bytes", err)
	got, err := t.client.Get(t.ctx, t.key(""), clientv3.WithPrefix())
	t.sayGet("all", got, err)

	_, err = t.client.Do(t.ctx, clientv3.OpPut(t.key("by Do"), "x"))
	t.must("Do", err)
	did, err := t.client.Do(t.ctx, clientv3.OpGet(t.key("by Do")))
	t.must("Do", err)
	t.say("Do: %s", t.pair(did.Get().Kvs[0]))
	_, err = t.client.Revoke(t.ctx, lease.ID)
	t.must("revoke", err)
	got, err = t.client.Get(t.ctx, t.key(""), clientv3.WithPrefix(), clientv3.WithKeysOnly())
	t.sayGet("after revoke", got, err)
}

func tellGet(t *teller) {
	for _, name := range []string{"b", "a", "c", "a", "d/1", "d/2", "b"} {
		_, err := t.client.Put(t.ctx, t.key(name), "of "+name+strings.Repeat("!", len(name)))
		t.must("put", err)
	}
	_, err := t.client.Put(t.ctx, t.key("e"), "0")
	t.must("put", err)
	get := func(what, key string, options ...clientv3.OpOption) {
		got, err := t.client.Get(t.ctx, key, options...)
		t.sayGet(what, got, err)
	}
	all := clientv3.WithPrefix()
	get("one", t.key("a"))
	get("absent", t.key("zz"))
	get("prefix", t.key("d/"), all)
	get("range", t.key("a"), clientv3.WithRange(t.key("c")))
	get("range that ends before it begins", t.key("c"), clientv3.WithRange(t.key("a")))
	get("from key", t.key("d/2"), clientv3.WithRange(t.key("f")), clientv3.WithSerializable())
	get("keys only", t.key(""), all, clientv3.WithKeysOnly())
	get("count only", t.key(""), all, clientv3.WithCountOnly())
	get("limit", t.key(""), all, clientv3.WithLimit(2))
	get("limit that all fit", t.key(""), all, clientv3.WithLimit(6))
	get("count with limit", t.key(""), all, clientv3.WithCountOnly(), clientv3.WithLimit(1))
	targets := map[string]clientv3.SortTarget{"key": clientv3.SortByKey, "created": clientv3.SortByCreateRevision,
		"modified": clientv3.SortByModRevision, "value": clientv3.SortByValue}
	for _, by := range []string{"key", "created", "modified", "value"} {
		get("by "+by, t.key(""), all, clientv3.WithSort(targets[by], clientv3.SortAscend), clientv3.WithKeysOnly())
		get("by "+by+" down", t.key(""), all, clientv3.WithSort(targets[by], clientv3.SortDescend), clientv3.WithLimit(3))
	}
	get("version then limit", t.key(""), all, clientv3.WithSort(clientv3.SortByVersion, clientv3.SortDescend),
		clientv3.WithLimit(1), clientv3.WithMinModRev(t.base+7))
	for back := int64(0); back < 8; back++ {
		get(fmt.Sprintf("at %+d", back+1), t.key(""), all, clientv3.WithRev(t.base+back+1), clientv3.WithKeysOnly())
	}
	get("modified since", t.key(""), all, clientv3.WithMinModRev(t.base+6))
	get("modified until", t.key(""), all, clientv3.WithMaxModRev(t.base+4))
	get("created since", t.key(""), all, clientv3.WithMinCreateRev(t.base+5))
	get("created until", t.key(""), all, clientv3.WithMaxCreateRev(t.base+2), clientv3.WithLimit(1))
	get("first created", t.key(""), clientv3.WithFirstCreate()...)
	get("last created", t.key(""), clientv3.WithLastCreate()...)
	get("first revision", t.key(""), clientv3.WithFirstRev()...)
	get("last revision", t.key(""), clientv3.WithLastRev()...)
	get("first key", t.key(""), clientv3.WithFirstKey()...)
	get("last key", t.key(""), clientv3.WithLastKey()...)
	get("a future revision", t.key("a"), clientv3.WithRev(t.base+1000000))
	for page, key := 0, t.key(""); page < 4; page++ {
		end := clientv3.GetPrefixRangeEnd(t.key(""))
		got, err := t.client.Get(t.ctx, key, clientv3.WithRange(end), clientv3.WithLimit(2), clientv3.WithRev(t.base+8))
		t.sayGet(fmt.Sprintf("page %d", page), got, err)
		if err != nil || !got.More {
			break
		}
		key = string(got.Kvs[len(got.Kvs)-1].Key) + "\x00"
	}
	for _, endpoint := range t.endpoints {
		alone := connect([]string{endpoint})
		got, err := alone.Get(t.ctx, t.key("a"))
		t.sayGet("from one endpoint", got, err)
		alone.Close()
	}
}

func tellDelete(t *teller) {
	for _, name := range []string{"a", "b", "c", "d", "e", "f"} {
		_, err := t.client.Put(t.ctx, t.key(name), name)
		t.must("put", err)
	}
	remove := func(what, key string, options ...clientv3.OpOption) {
		gone, err := t.client.Delete(t.ctx, key, options...)
		if err != nil {
			t.sayError(what, err)
			return
		}
		t.say("%s: at %s deleted %d", what, t.since(gone.Header.Revision), gone.Deleted)
		for _, kv := range gone.PrevKvs {
			t.say("  %s", t.pair(kv))
		}
	}
	remove("one", t.key("a"))
	remove("absent", t.key("a"), clientv3.WithPrevKV())
	remove("with previous", t.key("b"), clientv3.WithPrevKV())
	remove("range", t.key("c"), clientv3.WithRange(t.key("e")), clientv3.WithPrevKV())
	remove("prefix", t.key(""), clientv3.WithPrefix(), clientv3.WithPrevKV())
	remove("nothing left", t.key(""), clientv3.WithPrefix())
	_, err := t.client.Put(t.ctx, t.key("a"), "again")
	t.must("put", err)
	got, err := t.client.Get(t.ctx, t.key("a"))
	t.sayGet("a new life", got, err)
}

func tellTxn(t *teller) {
	put := func(name, value string) {
		_, err := t.client.Put(t.ctx, t.key(name), value)
		t.must("put", err)
	}
	put("a", "1")
	put("a", "2")
	put("b", "3")
	a, absent := t.key("a"), t.key("absent")
	cases := []struct {
		what string
		cmp  clientv3.Cmp
	}{
		{"value =", clientv3.Compare(clientv3.Value(a), "=", "2")},
		{"value !=", clientv3.Compare(clientv3.Value(a), "!=", "2")},
		{"value >", clientv3.Compare(clientv3.Value(a), ">", "1")},
		{"value <", clientv3.Compare(clientv3.Value(a), "<", "1")},
		{"version", clientv3.Compare(clientv3.Version(a), "=", 2)},
		{"created", clientv3.Compare(clientv3.CreateRevision(a), "=", t.base+1)},
		{"modified", clientv3.Compare(clientv3.ModRevision(a), "<", t.base+3)},
		{"lease", clientv3.Compare(clientv3.LeaseValue(a), "=", 0)},
		{"value of absent =", clientv3.Compare(clientv3.Value(absent), "=", "")},
		{"value of absent !=", clientv3.Compare(clientv3.Value(absent), "!=", "x")},
		{"version of absent", clientv3.Compare(clientv3.Version(absent), "=", 0)},
		{"created of absent", clientv3.Compare(clientv3.CreateRevision(absent), ">", 0)},
		{"missing", clientv3util.KeyMissing(absent)},
		{"exists", clientv3util.KeyExists(a)},
		{"all of a prefix", clientv3.Compare(clientv3.Version(t.key("")), ">", 0).WithPrefix()},
		{"all of a prefix, one fails", clientv3.Compare(clientv3.Version(t.key("")), ">", 1).WithPrefix()},
		{"all of a range", clientv3.Compare(clientv3.Value(a), "<", "9").WithRange(t.key("c"))},
		{"all of an empty range", clientv3.Compare(clientv3.Value(t.key("x")), "=", "9").WithRange(t.key("y"))},
	}
	for _, each := range cases {
		answer, err := t.client.Txn(t.ctx).If(each.cmp).Then(clientv3.OpGet(a)).Else(clientv3.OpGet(t.key("b"))).Commit()
		t.must(each.what, err)
		got := (*clientv3.GetResponse)(answer.Responses[0].GetResponseRange())
		t.say("%s: %t at %s, %s", each.what, answer.Succeeded, t.since(answer.Header.Revision), t.pair(got.Kvs[0]))
	}
	t.sayTxn("writes", t.client.Txn(t.ctx).Then(
		clientv3.OpPut(t.key("c"), "4", clientv3.WithPrevKV()),
		clientv3.OpGet(t.key(""), clientv3.WithPrefix()),
		clientv3.OpDelete(t.key("b"), clientv3.WithPrevKV()),
		clientv3.OpGet(t.key(""), clientv3.WithPrefix(), clientv3.WithCountOnly()),
		clientv3.OpPut(a, "5", clientv3.WithPrevKV()),
	))
	// Which revision that is says etcd's member by itself, which may be behind.
	nothing, err := t.client.Txn(t.ctx).Commit()
	t.must("nothing", err)
	t.say("nothing: %t", nothing.Succeeded)
	t.sayTxn("deletes nothing", t.client.Txn(t.ctx).Then(clientv3.OpDelete(absent)))
	t.sayTxn("nested", t.client.Txn(t.ctx).If(clientv3.Compare(clientv3.Value(a), "=", "5")).Then(
		clientv3.OpTxn(
			[]clientv3.Cmp{clientv3.Compare(clientv3.Value(t.key("c")), "=", "not this")},
			[]clientv3.Op{clientv3.OpPut(t.key("no"), "no")},
			[]clientv3.Op{clientv3.OpPut(t.key("d"), "6"), clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpGet(t.key("d"))}, nil)},
		),
		clientv3.OpPut(t.key("e"), "7"),
	))
	t.sayTxn("old read", t.client.Txn(t.ctx).Then(clientv3.OpGet(a, clientv3.WithRev(t.base+1))))
	t.sayTxn("puts the same twice", t.client.Txn(t.ctx).Then(clientv3.OpPut(a, "x"), clientv3.OpPut(a, "y")))
	t.sayTxn("reads the future", t.client.Txn(t.ctx).Then(clientv3.OpGet(a, clientv3.WithRev(t.base+10000))))
	t.sayTxn("a lease that is not", t.client.Txn(t.ctx).Then(clientv3.OpPut(a, "x", clientv3.WithLease(77))))
	t.sayTxn("ignores a value that is not",
		t.client.Txn(t.ctx).Then(clientv3.OpPut(absent, "", clientv3.WithIgnoreValue())))
	got, err := t.client.Get(t.ctx, t.key(""), clientv3.WithPrefix())
	t.sayGet("in the end", got, err)
}

func (t *teller) sayTxn(what string, txn clientv3.Txn) {
	answer, err := txn.Commit()
	if err != nil {
		t.sayError(what, err)
		return
	}
	t.say("%s: %t at %s", what, answer.Succeeded, t.since(answer.Header.Revision))
	t.sayResponses("  ", answer.Responses)
}

func (t *teller) sayResponses(indent string, responses []*pb.ResponseOp) {
	for _, response := range responses {
		switch {
		case response.GetResponsePut() != nil:
			t.say("%sput: prev %s", indent, t.pair(response.GetResponsePut().PrevKv))
		case response.GetResponseRange() != nil:
			got := response.GetResponseRange()
			t.say("%sget: count %d more %t", indent, got.Count, got.More)
			for _, kv := range got.Kvs {
				t.say("%s  %s", indent, t.pair(kv))
			}
		case response.GetResponseDeleteRange() != nil:
			gone := response.GetResponseDeleteRange()
			t.say("%sdelete: %d", indent, gone.Deleted)
			for _, kv := range gone.PrevKvs {
				t.say("%s  %s", indent, t.pair(kv))
			}
		case response.GetResponseTxn() != nil:
			inner := response.GetResponseTxn()
			t.say("%stxn: %t", indent, inner.Succeeded)
			t.sayResponses(indent+"  ", inner.Responses)
		default:
			t.say("%san empty answer", indent)
		}
	}
}

// Last among the topics that read the past: nothing before its end remains.
func tellCompact(t *teller) {
	for _, value := range []string{"1", "2", "3", "4"} {
		_, err := t.client.Put(t.ctx, t.key("a"), value)
		t.must("put", err)
	}
	compact := func(what string, revision int64, options ...clientv3.CompactOption) {
		done, err := t.client.Compact(t.ctx, revision, options...)
		if err != nil {
			t.sayError(what, err)
			return
		}
		t.say("%s: at %s", what, t.since(done.Header.Revision))
	}
	compact("compact", t.base+2)
	compact("the same again", t.base+2)
	compact("earlier", t.base+1)
	compact("the future", t.base+10000)
	compact("physical", t.base+3, clientv3.WithCompactPhysical())
	for back := int64(1); back < 5; back++ {
		got, err := t.client.Get(t.ctx, t.key("a"), clientv3.WithRev(t.base+back))
		t.sayGet(fmt.Sprintf("at %+d", back), got, err)
	}
	answer, err := t.client.Txn(t.ctx).Then(clientv3.OpGet(t.key("a"), clientv3.WithRev(t.base+1))).Commit()
	t.say("in a txn: answered %t", answer != nil)
	t.sayError("in a txn", err)
}

func tellLarge(t *teller) {
	for _, kib := range []int{64, 512, 1024, 1400} {
		value := strings.Repeat("x", kib*1024)
		_, err := t.client.Put(t.ctx, t.key(fmt.Sprint(kib)), value)
		t.sayError(fmt.Sprintf("put of %d KiB", kib), err)
	}
	got, err := t.client.Get(t.ctx, t.key(""), clientv3.WithPrefix())
	t.must("get of everything", err)
	for _, kv := range got.Kvs {
		t.say("%s: %d bytes, all x: %t", strings.TrimPrefix(string(kv.Key), t.name+"/"), len(kv.Value),
			strings.Trim(string(kv.Value), "x") == "")
	}
	_, err = t.client.Put(t.ctx, t.key("too large"), strings.Repeat("x", 1600*1024))
	t.sayError("put of 1600 KiB", err)
	_, err = t.client.Put(t.ctx, t.key("too large"), strings.Repeat("x", 2200*1024))
	t.say("put of 2200 KiB: refused by the client %t", err != nil)
	got, err = t.client.Get(t.ctx, t.key("too large"))
	t.sayGet("what was too large", got, err)
	ops := make([]clientv3.Op, 0, 128)
	for place := 0; place < 128; place++ {
		ops = append(ops, clientv3.OpPut(t.key(fmt.Sprintf("many/%03d", place)), "v"))
	}
	_, err = t.client.Txn(t.ctx).Then(ops...).Commit()
	t.sayError("128 operations", err)
	_, err = t.client.Txn(t.ctx).Then(append(ops, clientv3.OpPut(t.key("one more"), "v"))...).Commit()
	t.sayError("129 operations", err)
	counted, err := t.client.Get(t.ctx, t.key("many/"), clientv3.WithPrefix(), clientv3.WithCountOnly())
	t.sayGet("many", counted, err)
	_, err = t.client.Delete(t.ctx, t.key(""), clientv3.WithPrefix())
	t.must("delete", err)
}

func tellDeadlines(t *teller) {
	past, cancel := context.WithDeadline(t.ctx, time.Now().Add(-time.Second))
	defer cancel()
	_, err := t.client.Put(past, t.key("a"), "never")
	t.sayError("put after the deadline", err)
	cancelled, stop := context.WithCancel(t.ctx)
	stop()
	_, err = t.client.Get(cancelled, t.key("a"))
	t.sayError("get after cancelling", err)
	got, err := t.client.Get(t.ctx, t.key("a"))
	t.sayGet("what was never put", got, err)

	watching, stopWatching := context.WithCancel(t.ctx)
	events := t.client.Watch(watching, t.key("w"))
	stopWatching()
	_, open := <-events
	for open {
		_, open = <-events
	}
	t.say("a watch ends with its context")

	silent, err := clientv3.New(clientv3.Config{Endpoints: t.peerURLs(), DialTimeout: 2 * time.Second})
	if err == nil {
		limited, end := context.WithTimeout(t.ctx, time.Second)
		_, err = silent.Get(limited, "a")
		end()
		silent.Close()
	}
	t.sayError("where nobody listens", err)

	half := connect(append(t.peerURLs(), t.endpoints...))
	_, err = half.Put(t.ctx, t.key("a"), "by those that listen")
	t.sayError("with an endpoint where nobody listens", err)
	half.Close()
	_, err = half.Put(t.ctx, t.key("a"), "after close")
	t.sayError("after close", err)
	leader := clientv3.WithRequireLeader(t.ctx)
	got, err = t.client.Get(leader, t.key("a"))
	t.sayGet("where a leader is required", got, err)
}
