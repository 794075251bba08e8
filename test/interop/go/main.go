// Says what etcd's own Go client sees of a cluster, one topic a run, in lines that are alike for every etcd.
//
//	interop TOPIC ENDPOINT,ENDPOINT,… [LEARNER]
//
// Revisions are printed as distances from the revision at which the topic began; ids, terms and times are not printed.
package main

import (
	"context"
	"fmt"
	"os"
	"sort"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

// What a topic has at hand: a client of its own, and a part of the keys that no other topic touches.
type teller struct {
	ctx       context.Context
	endpoints []string
	client    *clientv3.Client
	name      string
	base      int64
}

var topics = map[string]func(*teller){
	"get": tellGet, "put": tellPut, "delete": tellDelete, "txn": tellTxn, "compact": tellCompact, "large": tellLarge,
	"errors": tellErrors, "raw-errors": tellRawErrors, "headers": tellHeaders, "deadlines": tellDeadlines,
	"watch": tellWatch, "watch-past": tellWatchPast, "watch-many": tellWatchMany, "watch-raw": tellWatchRaw,
	"lease": tellLease, "lease-expiry": tellLeaseExpiry, "lease-raw": tellLeaseRaw,
	"session": tellSession, "mutex": tellMutex, "election": tellElection, "stm": tellStm,
	"namespace": tellNamespace, "ordering": tellOrdering, "leasing": tellLeasing, "mirror": tellMirror,
	"naming": tellNaming, "recipes": tellRecipes,
	"members": tellMembers, "maintenance": tellMaintenance, "no-users": tellWithoutUsers, "coordination": tellCoordination,
	"failover": tellFailover, "cluster-changes": clusterChanges, "cluster-refusals": clusterRefusals,
	"cluster-learner": clusterLearner, "users": tellUsers,
}

func main() {
	if len(os.Args) < 3 || topics[os.Args[1]] == nil {
		names := make([]string, 0, len(topics))
		for name := range topics {
			names = append(names, name)
		}
		sort.Strings(names)
		fmt.Fprintf(os.Stderr, "usage: interop TOPIC ENDPOINT,ENDPOINT,… [LEARNER]\ntopics: %s\n", strings.Join(names, " "))
		os.Exit(2)
	}
	name, endpoints := os.Args[1], strings.Split(os.Args[2], ",")
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	t := &teller{ctx: ctx, endpoints: endpoints, client: connect(endpoints), name: name}
	defer t.client.Close()
	first, err := t.client.Get(ctx, t.key("where we are"))
	t.must("the first get", err)
	t.base = first.Header.Revision
	topics[name](t)
}

func connect(endpoints []string) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{
		Endpoints:   endpoints,
		DialTimeout: 20 * time.Second,
		Username:    os.Getenv("INTEROP_USER"),
		Password:    os.Getenv("INTEROP_PASSWORD"),
		DialOptions: []grpc.DialOption{grpc.WithBlock(), grpc.WithChainUnaryInterceptor(repeatDroppedChange)},
	})
	if err != nil {
		fmt.Printf("FAILED: connecting: %v\n", err)
		os.Exit(1)
	}
	return client
}

func (t *teller) say(format string, values ...interface{}) { fmt.Printf(format+"\n", values...) }

func (t *teller) must(what string, err error) {
	if err == nil {
		return
	}
	fmt.Printf("FAILED: %s: %s\n", what, why(err))
	os.Exit(1)
}

// A key of this topic; what follows the slash is printed.
func (t *teller) key(name string) string { return t.name + "/" + name }

func (t *teller) since(revision int64) string { return fmt.Sprintf("%+d", revision-t.base) }

// A part of a topic that must come to an end: what is waited for and does not come is a line, not a run without end.
func (t *teller) within(limit time.Duration, what string, done <-chan struct{}) {
	select {
	case <-done:
	case <-time.After(limit):
		t.say("%s: nothing within %v", what, limit)
	}
}

var known = []struct {
	name string
	err  error
}{
	{"ErrEmptyKey", rpctypes.ErrEmptyKey},
	{"ErrKeyNotFound", rpctypes.ErrKeyNotFound},
	{"ErrValueProvided", rpctypes.ErrValueProvided},
	{"ErrLeaseProvided", rpctypes.ErrLeaseProvided},
	{"ErrTooManyOps", rpctypes.ErrTooManyOps},
	{"ErrDuplicateKey", rpctypes.ErrDuplicateKey},
	{"ErrCompacted", rpctypes.ErrCompacted},
	{"ErrFutureRev", rpctypes.ErrFutureRev},
	{"ErrNoSpace", rpctypes.ErrNoSpace},
	{"ErrLeaseNotFound", rpctypes.ErrLeaseNotFound},
	{"ErrLeaseExist", rpctypes.ErrLeaseExist},
	{"ErrLeaseTTLTooLarge", rpctypes.ErrLeaseTTLTooLarge},
	{"ErrMemberNotFound", rpctypes.ErrMemberNotFound},
	{"ErrMemberBadURLs", rpctypes.ErrMemberBadURLs},
	{"ErrRequestTooLarge", rpctypes.ErrRequestTooLarge},
	{"ErrAuthNotEnabled", rpctypes.ErrAuthNotEnabled},
	{"ErrNoLeader", rpctypes.ErrNoLeader},
	{"ErrNotLeader", rpctypes.ErrNotLeader},
	{"ErrBadLeaderTransferee", rpctypes.ErrBadLeaderTransferee},
	{"context.Canceled", context.Canceled},
	{"context.DeadlineExceeded", context.DeadlineExceeded},
}

// The name that a program compares with, and the text that a person reads.
func why(err error) string {
	for _, each := range known {
		if err == each.err {
			return each.name + " " + err.Error()
		}
	}
	return err.Error()
}

func (t *teller) sayError(what string, err error) {
	if err == nil {
		t.say("%s: no error", what)
		return
	}
	t.say("%s: %s", what, why(err))
}
