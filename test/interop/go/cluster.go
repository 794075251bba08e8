// The Cluster service: membership changes, their refusals, and the API of a learner.
package main

import (
	"context"
	"net"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
)

var isEtcd = os.Getenv("INTEROP_SYSTEM") == "etcd"

// etcd drops a change if its leader has not yet applied the one before. It then does not answer, or, if the change is a
// promotion, answers with a timeout. Quorate gets no second try.
func repeatDroppedChange(ctx context.Context, method string, request, reply interface{}, connection *grpc.ClientConn,
	invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	if isEtcd && strings.HasPrefix(method, "/etcdserverpb.Cluster/") {
		limited, cancel := context.WithTimeout(ctx, 15*time.Second)
		defer cancel()
		deadline, _ := limited.Deadline()
		err := invoke(limited, method, request, reply, connection, options...)
		isUnanswered := err != nil && time.Until(deadline) <= time.Second
		if !isUnanswered && rpctypes.Error(err) != rpctypes.ErrTimeout {
			return err
		}
	}
	return invoke(ctx, method, request, reply, connection, options...)
}

// etcd dials peer URLs, so they lead to a port that this program holds.
func (t *teller) peerURLs() []string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	t.must("listen", err)
	go func() {
		for connection, err := listener.Accept(); err == nil; connection, err = listener.Accept() {
			connection.Close()
		}
	}()
	return []string{"http://" + listener.Addr().String()}
}

func retryWhile(passing error, call func() error) error {
	err := call()
	for begin := time.Now(); err == passing && time.Since(begin) < time.Minute; err = call() {
		time.Sleep(100 * time.Millisecond)
	}
	return err
}

func (t *teller) listed(id uint64) *pb.Member {
	list, err := t.client.MemberList(t.ctx)
	t.must("list", err)
	for _, member := range list.Members {
		if member.ID == id {
			return member
		}
	}
	return nil
}

func (t *teller) printMember(what string, member *pb.Member, urls []string) {
	t.say("%s: name %q, learner %t, peer URL as given %t, client URLs %d", what, member.Name, member.IsLearner,
		len(member.PeerURLs) == 1 && member.PeerURLs[0] == urls[0], len(member.ClientURLs))
}

func clusterChanges(t *teller) {
	urls := t.peerURLs()
	var added *clientv3.MemberAddResponse
	// etcd refuses changes until its members have been connected for five seconds.
	t.must("add", retryWhile(rpctypes.ErrUnhealthy, func() (err error) {
		added, err = t.client.MemberAdd(t.ctx, urls)
		return err
	}))
	id := added.Member.ID
	t.say("members %d, revision %d", len(added.Members), added.Header.Revision)
	t.printMember("added", added.Member, urls)
	t.printMember("listed", t.listed(id), urls)
	urls = t.peerURLs()
	updated, err := t.client.MemberUpdate(t.ctx, id, urls)
	t.must("update", err)
	t.printMember("updated", t.listed(id), urls)
	_, err = t.client.MemberUpdate(t.ctx, added.Header.MemberId, urls)
	t.sayError("update to another member's URL", err)
	removed, err := t.client.MemberRemove(t.ctx, id)
	t.must("remove", err)
	t.say("members %d, then %d, still listed %t", len(updated.Members), len(removed.Members), t.listed(id) != nil)
	_, err = t.client.MemberRemove(t.ctx, id)
	t.sayError("remove again", err)

	added, err = t.client.MemberAddAsLearner(t.ctx, urls)
	t.must("add a learner", err)
	t.printMember("learner", added.Member, urls)
	t.printMember("listed", t.listed(added.Member.ID), urls)
	_, err = t.client.MemberAddAsLearner(t.ctx, t.peerURLs())
	t.sayError("a second learner", err)
	// etcd derives ids from the URLs and the second, and would report the id if the URLs were all the same.
	_, err = t.client.MemberAdd(t.ctx, append(t.peerURLs(), urls...))
	t.sayError("add with the learner's URL", err)
	_, err = t.client.MemberPromote(t.ctx, added.Member.ID)
	t.sayError("promote before it starts", err)
	voter, err := t.client.MemberAdd(t.ctx, t.peerURLs())
	t.must("add a voter beside the learner", err)
	for _, member := range []*pb.Member{voter.Member, added.Member} {
		_, err = t.client.MemberRemove(t.ctx, member.ID)
		t.must("remove", err)
	}
}

// Through each member, so that both the leader and the followers answer.
func clusterRefusals(t *teller) {
	for _, endpoint := range t.endpoints {
		client := connect([]string{endpoint})
		defer client.Close()
		list, err := client.MemberList(t.ctx)
		t.must("list", err)
		own := t.listed(list.Header.MemberId)
		t.sayError("promote a voter", promoteVoter(t, client, own.ID))
		_, err = client.MemberPromote(t.ctx, 5)
		t.sayError("promote an unknown id", err)
		_, err = client.MemberUpdate(t.ctx, 5, t.peerURLs())
		t.sayError("update an unknown id", err)
	}
	list, err := t.client.MemberList(t.ctx)
	t.must("list", err)
	first := t.listed(list.Header.MemberId)
	t.sayError("add with a first member's URLs", retryWhile(rpctypes.ErrUnhealthy, func() error {
		_, err := t.client.MemberAdd(t.ctx, first.PeerURLs)
		return err
	}))
	// clientv3 checks URLs itself, so these go through the bare stub.
	stub := pb.NewClusterClient(t.client.ActiveConnection())
	_, err = stub.MemberAdd(t.ctx, &pb.MemberAddRequest{PeerURLs: first.PeerURLs})
	t.say("the same, unchecked: %v", err)
	for _, urls := range [][]string{{}, {"://n4:1"}, {"ftp://n4:1"}, {"http://n4"}, {"http://n4:1/raft"}, {"n4:1"}} {
		_, err := stub.MemberAdd(t.ctx, &pb.MemberAddRequest{PeerURLs: urls})
		t.say("add %q: %v", urls, err)
	}
}

// etcd takes a voter that lags behind its leader for a learner that is not ready. Quorate gets no second try.
func promoteVoter(t *teller, client *clientv3.Client, id uint64) error {
	promote := func() error {
		_, err := client.MemberPromote(t.ctx, id)
		return err
	}
	if isEtcd {
		return retryWhile(rpctypes.ErrMemberLearnerNotReady, promote)
	}
	return promote()
}

// The last argument is the endpoint of a running learner, which this topic promotes.
func clusterLearner(t *teller) {
	endpoint := os.Args[len(os.Args)-1]
	voter, learner := connect(t.endpoints[:1]), connect([]string{endpoint})
	defer voter.Close()
	defer learner.Close()
	own, err := learner.Status(t.ctx, endpoint)
	t.must("status", err)
	t.say("status: learner %t", own.IsLearner)
	_, err = voter.Put(t.ctx, t.key("a"), "v")
	t.must("put", err)
	for count := int64(0); count == 0; time.Sleep(10 * time.Millisecond) {
		got, err := learner.Get(t.ctx, t.key("a"), clientv3.WithSerializable())
		t.must("serializable get", err)
		count = got.Count
	}
	learnerRefusals(t, endpoint)
	t.must("sync", voter.Sync(t.ctx))
	t.say("endpoints after Sync: %d", len(voter.Endpoints()))
	t.must("promote", retryWhile(rpctypes.ErrMemberLearnerNotReady, func() error {
		_, err := voter.MemberPromote(t.ctx, own.Header.MemberId)
		return err
	}))
	for ; own.IsLearner; time.Sleep(10 * time.Millisecond) {
		own, err = learner.Status(t.ctx, endpoint)
		t.must("status", err)
	}
	_, err = learner.Put(t.ctx, t.key("a"), "promoted")
	t.sayError("put after the promotion", err)
}

// A bare connection, because clientv3 repeats these calls until their deadline.
func learnerRefusals(t *teller, endpoint string) {
	connection, err := grpc.Dial(endpoint, grpc.WithInsecure())
	t.must("dial", err)
	defer connection.Close()
	report := func(_ interface{}, err error) { t.say("%s: %s", status.Code(err), status.Convert(err).Message()) }
	kv, key := pb.NewKVClient(connection), []byte(t.key("a"))
	report(kv.Range(t.ctx, &pb.RangeRequest{Key: key}))
	report(kv.Put(t.ctx, &pb.PutRequest{Key: key}))
	report(kv.DeleteRange(t.ctx, &pb.DeleteRangeRequest{Key: key}))
	report(kv.Txn(t.ctx, &pb.TxnRequest{}))
	report(pb.NewLeaseClient(connection).LeaseGrant(t.ctx, &pb.LeaseGrantRequest{TTL: 5}))
	report(pb.NewClusterClient(connection).MemberList(t.ctx, &pb.MemberListRequest{}))
	report(pb.NewMaintenanceClient(connection).HashKV(t.ctx, &pb.HashKVRequest{}))
	watch, err := pb.NewWatchClient(connection).Watch(t.ctx)
	t.must("watch", err)
	create := &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: key}}
	_ = watch.Send(&pb.WatchRequest{RequestUnion: create}) // Recv reports the stream's error.
	report(watch.Recv())
}
