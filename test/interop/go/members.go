package main

import (
	"context"
	"fmt"
	"io"
	"sort"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/etcdserver/api/v3lock/v3lockpb"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"google.golang.org/grpc/status"
)

func tellMembers(t *teller) {
	listed, err := t.client.MemberList(t.ctx)
	t.must("member list", err)
	dialled := []string{}
	for _, member := range listed.Members {
		t.say("a member: named %t, id %t, peers %d, clients %d, learner %t", member.Name != "", member.ID != 0,
			len(member.PeerURLs), len(member.ClientURLs), member.IsLearner)
		dialled = append(dialled, member.ClientURLs...)
	}
	told := []string{}
	for _, endpoint := range t.endpoints {
		told = append(told, "http://"+strings.TrimPrefix(endpoint, "http://"))
	}
	sort.Strings(told)
	sort.Strings(dialled)
	t.say("clients are sent where we came from: %t", strings.Join(told, " ") == strings.Join(dialled, " "))
	alone := connect(t.endpoints[:1])
	defer alone.Close()
	t.must("sync", alone.Sync(t.ctx))
	t.say("endpoints after Sync: %d", len(alone.Endpoints()))
	_, err = alone.Put(t.ctx, t.key("a"), "after Sync")
	t.sayError("put after Sync", err)
	synced, err := clientv3.New(clientv3.Config{Endpoints: t.endpoints[:1], AutoSyncInterval: 200 * time.Millisecond})
	t.must("client", err)
	defer synced.Close()
	for begin := time.Now(); len(synced.Endpoints()) < len(t.endpoints) && time.Since(begin) < patience; {
		time.Sleep(20 * time.Millisecond)
	}
	t.say("endpoints after AutoSync: %d", len(synced.Endpoints()))
	strict, err := clientv3.New(clientv3.Config{Endpoints: t.endpoints, RejectOldCluster: true})
	t.sayError("a client that rejects old clusters", err)
	if err == nil {
		strict.Close()
	}
}

func tellMaintenance(t *teller) {
	_, err := t.client.Put(t.ctx, t.key("a"), "v")
	t.must("put", err)
	leaders, members, leading := map[uint64]bool{}, map[uint64]bool{}, 0
	hashes, compacted := map[uint32]bool{}, map[int64]bool{}
	for _, endpoint := range t.endpoints {
		// A linearizable read through it: it has applied what was written.
		alone := connect([]string{endpoint})
		now, err := alone.Get(t.ctx, t.key("a"))
		t.must("get", err)
		alone.Close()
		stands, err := t.client.Status(t.ctx, endpoint)
		t.must("status", err)
		leaders[stands.Leader], members[stands.Header.MemberId] = true, true
		if stands.Leader == stands.Header.MemberId {
			leading++
		}
		t.say("status: version %t, size %t, in use %t, index %t, applied %t, term %t, learner %t, errors %d, term of header %t",
			stands.Version != "", stands.DbSize > 0, stands.DbSizeInUse > 0 && stands.DbSizeInUse <= stands.DbSize,
			stands.RaftIndex > 0, stands.RaftAppliedIndex > 0, stands.RaftTerm > 0, stands.IsLearner, len(stands.Errors),
			stands.Header.RaftTerm == stands.RaftTerm)
		hash, err := t.client.HashKV(t.ctx, endpoint, now.Header.Revision)
		t.must("hash", err)
		hashes[hash.Hash], compacted[hash.CompactRevision] = true, true
		_, err = t.client.Defragment(t.ctx, endpoint)
		t.sayError("defragment", err)
	}
	t.say("leaders named %d, led by %d, members %d", len(leaders), leading, len(members))
	t.say("hashes %d, compacted at %d", len(hashes), len(compacted))
	alarms, err := t.client.AlarmList(t.ctx)
	t.must("alarm list", err)
	t.say("alarms: %d", len(alarms.Alarms))
	disarmed, err := t.client.AlarmDisarm(t.ctx, &clientv3.AlarmMember{})
	t.must("alarm disarm", err)
	t.say("disarmed: %d", len(disarmed.Alarms))
}

// What a cluster without users answers: the code and the text on the wire.
func tellWithoutUsers(t *teller) {
	connection := t.client.ActiveConnection()
	auth := pb.NewAuthClient(connection)
	ask := func(what string, err error) {
		t.say("%s: %s: %s", what, status.Code(err), status.Convert(err).Message())
	}
	_, err := auth.AuthEnable(t.ctx, &pb.AuthEnableRequest{})
	ask("auth enable", err)
	_, err = auth.UserAdd(t.ctx, &pb.AuthUserAddRequest{Name: ""})
	ask("user add", err)
	_, err = auth.RoleGet(t.ctx, &pb.AuthRoleGetRequest{Role: "none"})
	ask("role get", err)
	_, err = auth.Authenticate(t.ctx, &pb.AuthenticateRequest{Name: "root", Password: "x"})
	ask("authenticate", err)
	reader, err := t.client.Snapshot(t.ctx)
	bytes := int64(0)
	if err == nil {
		bytes, err = io.Copy(io.Discard, reader)
	}
	ask("snapshot", err)
	t.say("snapshot: some bytes %t", bytes > 0)
}

// The services of locks and elections, as programs without a library for them use them.
func tellCoordination(t *teller) {
	lock := v3lockpb.NewLockClient(t.client.ActiveConnection())
	lease := func() int64 {
		granted, err := t.client.Grant(t.ctx, 30)
		t.must("grant", err)
		return int64(granted.ID)
	}
	first, second := lease(), lease()
	held, err := lock.Lock(t.ctx, &v3lockpb.LockRequest{Name: []byte(t.key("l")), Lease: first})
	t.must("lock", err)
	t.say("locked, key of the lease %t", string(held.Key) == fmt.Sprintf("%s/%x", t.key("l"), first))
	t.sayHeader("lock", held.Header, nil)
	again, err := lock.Lock(t.ctx, &v3lockpb.LockRequest{Name: []byte(t.key("l")), Lease: first})
	t.must("lock again", err)
	t.say("with the same lease: the same key %t", string(again.Key) == string(held.Key))
	limited, cancel := context.WithTimeout(t.ctx, 500*time.Millisecond)
	_, err = lock.Lock(limited, &v3lockpb.LockRequest{Name: []byte(t.key("l")), Lease: second})
	t.say("the other, for half a second: refused %t", err != nil)
	cancel()
	left := int64(2)
	for begin := time.Now(); left > 1 && time.Since(begin) < patience; {
		waiting, err := t.client.Get(t.ctx, t.key("l/"), clientv3.WithPrefix(), clientv3.WithCountOnly())
		t.must("get", err)
		left = waiting.Count
	}
	t.say("keys after it gave up: %d", left)
	locked := make(chan error)
	go func() {
		_, err := lock.Lock(t.ctx, &v3lockpb.LockRequest{Name: []byte(t.key("l")), Lease: second})
		locked <- err
	}()
	unlocked, err := lock.Unlock(t.ctx, &v3lockpb.UnlockRequest{Key: held.Key})
	t.must("unlock", err)
	t.sayHeader("unlock", unlocked.Header, nil)
	t.must("lock of the other", <-locked)
	_, err = lock.Unlock(t.ctx, &v3lockpb.UnlockRequest{Key: held.Key})
	t.sayError("unlock again", err)
	own, err := lock.Lock(t.ctx, &v3lockpb.LockRequest{Name: []byte(t.key("own"))})
	t.must("lock without a lease", err)
	got, err := t.client.Get(t.ctx, string(own.Key))
	t.must("get", err)
	ttl, err := t.client.TimeToLive(t.ctx, clientv3.LeaseID(got.Kvs[0].Lease))
	t.must("time to live", err)
	t.say("without a lease: one of %d s", ttl.GrantedTTL)
	tellElectionService(t, first, second)
}

func tellElectionService(t *teller, first, second int64) {
	election := v3electionpb.NewElectionClient(t.client.ActiveConnection())
	name := []byte(t.key("e"))
	observer, err := election.Observe(t.ctx, &v3electionpb.LeaderRequest{Name: name})
	t.must("observe", err)
	one, err := election.Campaign(t.ctx, &v3electionpb.CampaignRequest{Name: name, Lease: first, Value: []byte("one")})
	t.must("campaign", err)
	t.sayHeader("campaign", one.Header, nil)
	t.say("leader: name %t, key %t, lease %t, revision %t", string(one.Leader.Name) == string(name),
		string(one.Leader.Key) == fmt.Sprintf("%s/%x", name, first), one.Leader.Lease == first, one.Leader.Rev > 0)
	sees := func() {
		seen, err := observer.Recv()
		t.must("observe", err)
		t.say("observed: %s", seen.Kv.Value)
	}
	sees()
	_, err = election.Proclaim(t.ctx, &v3electionpb.ProclaimRequest{Leader: one.Leader, Value: []byte("one still")})
	t.must("proclaim", err)
	sees()
	won := make(chan *v3electionpb.CampaignResponse)
	go func() {
		other, err := election.Campaign(t.ctx, &v3electionpb.CampaignRequest{Name: name, Lease: second, Value: []byte("other")})
		t.must("campaign", err)
		won <- other
	}()
	leader, err := election.Leader(t.ctx, &v3electionpb.LeaderRequest{Name: name})
	t.must("leader", err)
	t.say("leader: %s", leader.Kv.Value)
	_, err = election.Resign(t.ctx, &v3electionpb.ResignRequest{Leader: one.Leader})
	t.must("resign", err)
	other := <-won
	sees()
	_, err = election.Proclaim(t.ctx, &v3electionpb.ProclaimRequest{Leader: one.Leader, Value: []byte("too late")})
	t.say("proclaim after resigning: %s", status.Convert(err).Message())
	_, err = election.Resign(t.ctx, &v3electionpb.ResignRequest{Leader: one.Leader})
	t.sayError("resign again", err)
	_, err = election.Resign(t.ctx, &v3electionpb.ResignRequest{Leader: other.Leader})
	t.must("resign", err)
	_, err = election.Leader(t.ctx, &v3electionpb.LeaderRequest{Name: name})
	t.say("leader after all: %s", status.Convert(err).Message())
}
