package main

import (
	"context"
	"fmt"
	"sort"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

const patience = 20 * time.Second

// Reads so many events, and prints them in order, but not how they are spread over responses.
func (t *teller) sayEvents(what string, watch clientv3.WatchChan, count int) {
	deadline := time.After(patience)
	for count > 0 {
		select {
		case response, open := <-watch:
			if !open || response.Err() != nil {
				t.say("%s: ended: open %t, %v, compacted %s", what, open, response.Err(), t.sinceOrNone(response.CompactRevision))
				return
			}
			for _, event := range response.Events {
				t.say("%s: %s %s, before: %s, creates %t", what, event.Type, t.pair(event.Kv), t.pair(event.PrevKv), event.IsCreate())
				if event.Kv.ModRevision > response.Header.Revision {
					t.say("%s: the header is behind its event", what)
				}
				count--
			}
		case <-deadline:
			t.say("%s: %d events did not come", what, count)
			return
		}
	}
	if count < 0 {
		t.say("%s: %d events too many", what, -count)
	}
}

func (t *teller) sinceOrNone(revision int64) string {
	if revision == 0 {
		return "none"
	}
	return t.since(revision)
}

// A watch that is there when this returns.
func (t *teller) watch(ctx context.Context, key string, options ...clientv3.OpOption) clientv3.WatchChan {
	watch := t.client.Watch(ctx, key, append(options, clientv3.WithCreatedNotify())...)
	select {
	case created := <-watch:
		if !created.Created || created.Err() != nil {
			t.say("not created: %v", created.Err())
		}
	case <-time.After(patience):
		t.say("not created within %v", patience)
	}
	return watch
}

func (t *teller) puts(names ...string) {
	for place, name := range names {
		_, err := t.client.Put(t.ctx, t.key(name), fmt.Sprint(place))
		t.must("put", err)
	}
}

func tellWatch(t *teller) {
	one := t.watch(t.ctx, t.key("a"))
	prefix := t.watch(t.ctx, t.key(""), clientv3.WithPrefix(), clientv3.WithPrevKV())
	between := t.watch(t.ctx, t.key("b"), clientv3.WithRange(t.key("d")))
	from := t.watch(t.ctx, t.key("c"), clientv3.WithFromKey(), clientv3.WithFilterDelete())
	noPuts := t.watch(t.ctx, t.key(""), clientv3.WithPrefix(), clientv3.WithFilterPut(), clientv3.WithPrevKV())
	noDeletes := t.watch(t.ctx, t.key(""), clientv3.WithPrefix(), clientv3.WithFilterDelete())
	inPieces := t.watch(t.ctx, t.key(""), clientv3.WithPrefix(), clientv3.WithFragment())
	leader := t.watch(clientv3.WithRequireLeader(t.ctx), t.key("c"))
	t.puts("a", "b", "a", "c")
	_, err := t.client.Delete(t.ctx, t.key("a"))
	t.must("delete", err)
	_, err = t.client.Txn(t.ctx).Then(clientv3.OpPut(t.key("b"), "in a txn"), clientv3.OpDelete(t.key("c")),
		clientv3.OpPut(t.key("a"), "in a txn")).Commit()
	t.must("txn", err)
	_, err = t.client.Delete(t.ctx, t.key(""), clientv3.WithPrefix())
	t.must("delete", err)
	t.sayEvents("one key", one, 5)
	t.sayEvents("prefix", prefix, 10)
	t.sayEvents("between", between, 5)
	t.sayEvents("from key", from, 1)
	t.sayEvents("no puts", noPuts, 4)
	t.sayEvents("no deletes", noDeletes, 6)
	t.sayEvents("in pieces", inPieces, 10)
	t.sayEvents("with a leader", leader, 2)

	cancelled, cancel := context.WithCancel(t.ctx)
	short := t.watch(cancelled, t.key("a"))
	cancel()
	ended := make(chan struct{})
	go func() {
		for range short {
		}
		close(ended)
	}()
	t.within(patience, "a cancelled watch", ended)
	t.puts("a")
	t.sayEvents("the others live on", one, 1)

	asked := t.watch(t.ctx, t.key("never"))
	t.must("asking for progress", t.client.RequestProgress(t.ctx))
	told := make(chan struct{})
	go func() {
		for response := range asked {
			if response.IsProgressNotify() {
				t.say("progress: at %s", t.since(response.Header.Revision))
				close(told)
				return
			}
		}
	}()
	t.within(patience, "progress", told)
	large := t.watch(t.ctx, t.key("large"), clientv3.WithPrefix(), clientv3.WithFragment())
	for place := 0; place < 4; place++ {
		_, err := t.client.Put(t.ctx, t.key(fmt.Sprint("large/", place)), strings.Repeat("y", 700*1024))
		t.must("put", err)
	}
	bytes := 0
	for bytes < 4*700*1024 {
		response := <-large
		t.must("large events", response.Err())
		for _, event := range response.Events {
			bytes += len(event.Kv.Value)
		}
	}
	t.say("large: %d KiB came", bytes/1024)
}

func tellWatchPast(t *teller) {
	t.puts("a", "b", "a", "c", "a")
	_, err := t.client.Delete(t.ctx, t.key("a"))
	t.must("delete", err)
	past := t.client.Watch(t.ctx, t.key(""), clientv3.WithPrefix(), clientv3.WithRev(t.base+2), clientv3.WithPrevKV())
	t.sayEvents("from a revision", past, 5)
	future := t.watch(t.ctx, t.key(""), clientv3.WithPrefix(), clientv3.WithRev(t.base+9))
	t.puts("f", "f", "f", "f")
	t.sayEvents("from a revision to come", future, 2)
	t.sayEvents("and on", past, 4)
	// Another member may not have heard of it yet.
	single := connect(t.endpoints[:1])
	defer single.Close()
	_, err = single.Compact(t.ctx, t.base+5)
	t.must("compact", err)
	old := single.Watch(t.ctx, t.key(""), clientv3.WithPrefix(), clientv3.WithRev(t.base+2))
	t.sayEvents("from what is compacted", old, 1)
	_, open := <-old
	t.say("after that: open %t", open)
	// At the compacted revision itself etcd has only what is alive there.
	edge := t.client.Watch(t.ctx, t.key(""), clientv3.WithPrefix(), clientv3.WithRev(t.base+6), clientv3.WithPrevKV())
	t.sayEvents("from the first that is left", edge, 5)
	empty := t.client.Watch(t.ctx, t.key("b"), clientv3.WithRange(t.key("a")))
	t.sayEvents("an empty range", empty, 1)
	// Everything that was written is seen once, in order, by one that reads while it is written.
	busy, stop := context.WithCancel(t.ctx)
	all := t.client.Watch(busy, t.key("busy/"), clientv3.WithPrefix(), clientv3.WithRev(t.base+11))
	const writes = 60
	go func() {
		for place := 0; place < writes; place++ {
			t.client.Put(t.ctx, t.key("busy/")+fmt.Sprintf("%03d", place), "v")
		}
	}()
	seen, inOrder, last := 0, true, int64(0)
	for seen < writes {
		response := <-all
		t.must("busy watch", response.Err())
		for _, event := range response.Events {
			inOrder = inOrder && event.Kv.ModRevision > last && string(event.Kv.Key) == t.key("busy/")+fmt.Sprintf("%03d", seen)
			last = event.Kv.ModRevision
			seen++
		}
	}
	stop()
	t.say("busy: %d events, in order %t", seen, inOrder)
}

func tellWatchMany(t *teller) {
	const watchers = 200
	watches := make([]clientv3.WatchChan, watchers)
	for place := range watches {
		watches[place] = t.client.Watch(t.ctx, t.key(fmt.Sprintf("%03d", place)), clientv3.WithRev(t.base+1))
	}
	for first := 0; first < watchers; first += 10 {
		var puts []clientv3.Op
		for place := first; place < first+10; place++ {
			puts = append(puts, clientv3.OpPut(t.key(fmt.Sprintf("%03d", place)), fmt.Sprint(place)))
		}
		_, err := t.client.Txn(t.ctx).Then(puts...).Commit()
		t.must("put", err)
	}
	right := 0
	deadline := time.After(patience)
	for place, watch := range watches {
		select {
		case response := <-watch:
			if response.Err() == nil && len(response.Events) == 1 && string(response.Events[0].Kv.Value) == fmt.Sprint(place) {
				right++
			}
		case <-deadline:
		}
	}
	t.say("watchers that saw what was theirs: %d of %d", right, watchers)
	streams := make([]clientv3.WatchChan, 10)
	for place := range streams {
		own := clientv3.NewWatcher(t.client)
		streams[place] = own.Watch(t.ctx, t.key("shared"), clientv3.WithCreatedNotify())
		<-streams[place]
		defer own.Close()
	}
	t.puts("shared")
	for _, watch := range streams {
		t.sayEvents("a stream of its own", watch, 1)
	}
}

// What stands in each response on the wire, which the client's own API does not show.
func tellWatchRaw(t *teller) {
	stream, err := pb.NewWatchClient(t.client.ActiveConnection()).Watch(t.ctx)
	t.must("stream", err)
	create := func(request *pb.WatchCreateRequest) {
		t.must("create", stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request}}))
	}
	cancel := func(id int64) {
		request := &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: id}}
		t.must("cancel", stream.Send(&pb.WatchRequest{RequestUnion: request}))
	}
	hear := func(what string) {
		answer := make(chan string, 1)
		go func() {
			response, err := stream.Recv()
			if err != nil {
				answer <- err.Error()
				return
			}
			events := []string{}
			for _, event := range response.Events {
				events = append(events, fmt.Sprintf("%s %s", event.Type, t.pair(event.Kv)))
			}
			answer <- fmt.Sprintf("id %d created %t canceled %t reason %q compacted %s fragment %t at %s [%s]",
				response.WatchId, response.Created, response.Canceled, response.CancelReason,
				t.sinceOrNone(response.CompactRevision), response.Fragment, t.since(response.Header.Revision),
				strings.Join(events, "; "))
		}()
		select {
		case told := <-answer:
			t.say("%s: %s", what, told)
		case <-time.After(patience):
			t.say("%s: nothing", what)
		}
	}
	a := []byte(t.key("a"))
	create(&pb.WatchCreateRequest{Key: a})
	hear("first")
	create(&pb.WatchCreateRequest{Key: a})
	hear("second")
	create(&pb.WatchCreateRequest{Key: a, WatchId: 7})
	hear("with an id")
	create(&pb.WatchCreateRequest{Key: a, WatchId: 7})
	hear("with the same id")
	create(&pb.WatchCreateRequest{Key: a})
	hear("without one again")
	create(&pb.WatchCreateRequest{Key: []byte(t.key("b")), RangeEnd: a})
	hear("an empty range")
	cancel(1)
	hear("cancel")
	cancel(99)
	cancel(2)
	hear("cancel after a cancel of what is not")
	t.must("progress", stream.Send(&pb.WatchRequest{
		RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}}))
	hear("progress")
	cancel(7)
	hear("cancel of a chosen id")
	t.puts("a")
	hear("event")
	// etcd sends an event just before it counts its revision. A read at each member comes after that.
	for range t.client.Endpoints() {
		_, err := t.client.Get(t.ctx, string(a))
		t.must("get", err)
	}
	create(&pb.WatchCreateRequest{Key: a, WatchId: 1, StartRevision: t.base + 1, PrevKv: true})
	hear("an id that was free again")
	hear("its past")
	create(&pb.WatchCreateRequest{Key: a, StartRevision: t.base + 100})
	hear("from the future")
	cancel(0)
	hear("cancel of the first")
	// Closing the way there leaves the way back open.
	t.must("closing", stream.CloseSend())
	t.puts("a")
	hear("event after closing")
}

func sorted(texts []string) string {
	sort.Strings(texts)
	return strings.Join(texts, " ")
}
