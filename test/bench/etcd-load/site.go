package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"math/rand"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"go.etcd.io/etcd/etcdserver/api/v3lock/v3lockpb"
)

// The same as in sites/jobs.ts.
const (
	siteKey        = "key"
	siteValueBytes = 100
	siteTTLSeconds = 600
)

type job struct {
	Call    string  `json:"call"`
	Count   int     `json:"count"`
	PauseMs float64 `json:"pause_ms"`
	Steady  bool    `json:"steady"`
	Address string  `json:"address"`
}

type caller struct {
	client *clientv3.Client
	// Two clients, each with a session, take turns at the lock.
	sessions []*concurrency.Session
	delays   chan float64
	unwatch  context.CancelFunc
}

// Runs a job for each line of input, and prints the times of its calls: see sites/jobs.ts.
func siteCaller(servers []string) {
	c := &caller{client: connect(servers)}
	for _, client := range []*clientv3.Client{c.client, connect(servers)} {
		session, err := concurrency.NewSession(client, concurrency.WithTTL(siteTTLSeconds))
		must(err)
		c.sessions = append(c.sessions, session)
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var next job
		must(json.Unmarshal(lines.Bytes(), &next))
		must(json.NewEncoder(os.Stdout).Encode(c.run(next)))
	}
}

func (c *caller) run(j job) []float64 {
	switch j.Call {
	case "listen":
		c.listen(j.Count)
		return []float64{}
	case "events":
		defer c.unwatch()
		return series(j, func() float64 { return <-c.delays })
	case "handover":
		return c.handover(j, mutexLock)
	case "service-handover":
		return c.handover(j, serviceLock)
	}
	timeCall := func() float64 {
		began := time.Now()
		c.call(j)
		return since(began)
	}
	if j.Steady {
		return steadily(j, timeCall)
	}
	return series(j, timeCall)
}

func since(began time.Time) float64 { return time.Since(began).Seconds() * 1000 }

func (c *caller) call(j job) {
	background := context.Background()
	var err error
	switch j.Call {
	case "put":
		_, err = c.client.Put(background, siteKey, fmt.Sprintf("%-*d", siteValueBytes, time.Now().UnixNano()))
	case "get":
		_, err = c.client.Get(background, siteKey)
	case "get-serializable":
		_, err = c.client.Get(background, siteKey, clientv3.WithSerializable())
	case "watch":
		watching, cancel := context.WithCancel(background)
		defer cancel()
		created := <-c.client.Watch(watching, siteKey, clientv3.WithCreatedNotify())
		err = created.Err()
	case "lock":
		mutexLock(c.sessions[0])()
	case "dial":
		var connection net.Conn
		connection, err = net.Dial("tcp", j.Address)
		must(err)
		err = connection.Close()
	default:
		err = fmt.Errorf("no such call: %q", j.Call)
	}
	must(err)
}

func series(j job, timeCall func() float64) []float64 {
	taken := make([]float64, j.Count)
	for n := range taken {
		time.Sleep(milliseconds(j.PauseMs))
		taken[n] = timeCall()
	}
	return taken
}

func steadily(j job, timeCall func() float64) []float64 {
	taken := make([]float64, j.Count)
	var all sync.WaitGroup
	due := time.Now()
	for n := range taken {
		due = due.Add(milliseconds((0.5 + rand.Float64()) * j.PauseMs))
		time.Sleep(time.Until(due))
		all.Add(1)
		go func(n int) {
			defer all.Done()
			taken[n] = timeCall()
		}(n)
	}
	all.Wait()
	return taken
}

func (c *caller) listen(count int) {
	// A member that lags would otherwise deliver an earlier put.
	c.call(job{Call: "get"})
	watching, cancel := context.WithCancel(context.Background())
	channel := c.client.Watch(watching, siteKey, clientv3.WithCreatedNotify())
	<-channel
	delays := make(chan float64, count)
	c.delays, c.unwatch = delays, cancel
	go func() {
		for response := range channel {
			for _, event := range response.Events {
				began, err := strconv.ParseInt(strings.TrimSpace(string(event.Kv.Value)), 10, 64)
				must(err)
				delays <- since(time.Unix(0, began))
			}
		}
	}()
}

// Takes the lock, and returns the function that releases it.
type locker func(session *concurrency.Session) func()

func mutexLock(session *concurrency.Session) func() {
	mutex := concurrency.NewMutex(session, "lock")
	must(mutex.Lock(context.Background()))
	return func() { must(mutex.Unlock(context.Background())) }
}

func serviceLock(session *concurrency.Session) func() {
	service := v3lockpb.NewLockClient(session.Client().ActiveConnection())
	held, err := service.Lock(context.Background(), &v3lockpb.LockRequest{Name: []byte("lock"), Lease: int64(session.Lease())})
	must(err)
	return func() {
		_, err := service.Unlock(context.Background(), &v3lockpb.UnlockRequest{Key: held.Key})
		must(err)
	}
}

func (c *caller) handover(j job, lock locker) []float64 {
	taken := make([]float64, j.Count)
	unlock := lock(c.sessions[1])
	for n := range taken {
		granted := make(chan func())
		go func(session *concurrency.Session) { granted <- lock(session) }(c.sessions[n%2])
		time.Sleep(milliseconds(j.PauseMs))
		released := make(chan bool)
		began := time.Now()
		go func(release func()) {
			release()
			close(released)
		}(unlock)
		unlock = <-granted
		taken[n] = since(began)
		<-released
	}
	unlock()
	return taken
}
