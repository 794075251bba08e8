package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3/concurrency"
)

const (
	rivals        = 4
	turnsPerRival = 5
)

// Times one call after another. See OneCallerTask in tasks.ts.
func oneCaller(servers []string, spec task) any {
	client := connect(servers)
	background := context.Background()
	sessions := make([]*concurrency.Session, rivals)
	for i := range sessions {
		session, err := concurrency.NewSession(client)
		must(err)
		defer session.Close()
		sessions[i] = session
	}

	var step func()
	callsPerStep := 1.0
	switch spec.Operation {
	case "get":
		step = func() {
			_, err := client.Get(background, keyAt(0))
			must(err)
		}
	case "renewal":
		step = func() {
			_, err := client.KeepAliveOnce(background, sessions[0].Lease())
			must(err)
		}
	case "lock":
		step = func() { takeTurns(sessions[:1], 1) }
	case "rivals":
		step = func() { takeTurns(sessions, turnsPerRival) }
		callsPerStep = rivals * turnsPerRival
	default:
		must(fmt.Errorf("no such operation: %q", spec.Operation))
	}

	end := time.Now().Add(milliseconds(spec.Seconds * 1000))
	var taken []float64
	for time.Now().Before(end) {
		began := time.Now()
		step()
		taken = append(taken, time.Since(began).Seconds()*1000/callsPerStep)
	}
	return map[string]any{"taken_ms": taken}
}

// All sessions lock and unlock the same lock, each so many times.
func takeTurns(sessions []*concurrency.Session, turns int) {
	var all sync.WaitGroup
	for _, session := range sessions {
		all.Add(1)
		go func(mutex *concurrency.Mutex) {
			defer all.Done()
			for turn := 0; turn < turns; turn++ {
				must(mutex.Lock(context.Background()))
				must(mutex.Unlock(context.Background()))
			}
		}(concurrency.NewMutex(session, "locked"))
	}
	all.Wait()
}
