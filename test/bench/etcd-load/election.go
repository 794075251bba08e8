package main

import (
	"context"
	"sync"
	"syscall"
	"time"
)

var signals = map[string]syscall.Signal{"SIGKILL": syscall.SIGKILL, "SIGSTOP": syscall.SIGSTOP}

// See ElectionTask in tasks.ts.
func election(servers []string, spec task) any {
	client := connect(servers)
	first, err := client.Put(context.Background(), "election", "v")
	must(err)

	var guard sync.Mutex
	var signalled time.Time
	oldTerm := first.Header.RaftTerm
	answered := make(chan time.Duration)
	putOnce := func() {
		sent := time.Now()
		limited, cancel := context.WithTimeout(context.Background(), electionPutMax)
		defer cancel()
		answer, err := client.Put(limited, "election", "v")
		if err != nil {
			time.Sleep(electionRetry)
			return
		}
		guard.Lock()
		defer guard.Unlock()
		if signalled.IsZero() {
			oldTerm = answer.Header.RaftTerm
		} else if sent.After(signalled) && answer.Header.RaftTerm > oldTerm {
			answered <- time.Since(signalled)
		}
	}
	startCallers := func() {
		for caller := 0; caller < spec.Callers; caller++ {
			go func() {
				for {
					putOnce()
				}
			}()
		}
	}

	if !spec.Idle {
		startCallers()
	}
	time.Sleep(milliseconds(spec.CalmMs))
	guard.Lock()
	signalled = time.Now()
	must(syscall.Kill(spec.Pid, signals[spec.Signal]))
	guard.Unlock()
	if spec.Idle {
		startCallers()
	}
	// With an interval of 0 this channel is nil, and never ready.
	ticks := time.Tick(milliseconds(spec.IntervalMs))
	for {
		select {
		case took := <-answered:
			return map[string]float64{"took_ms": took.Seconds() * 1000}
		case <-ticks:
			go putOnce()
		}
	}
}
