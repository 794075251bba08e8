package main

import (
	"context"
	"fmt"
	"math/rand"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const steadyWaitMax = 10 * time.Second

// Calls at a fixed rate, whether or not earlier ones were answered. A call's time counts from when it was due.
func steady(servers []string, spec task) measured {
	client := connect(servers)
	value := make([]byte, spec.ValueBytes)
	rand.Read(value)
	text := string(value)
	// The client takes the members in turn, so this opens its connections before the clock starts.
	for i := 0; i < 3*len(servers); i++ {
		_, err := client.Get(context.Background(), keyAt(0))
		must(err)
	}
	var events, puts int64
	if spec.Watched {
		for _, server := range servers {
			countEvents(server, &events)
		}
	}

	var lock sync.Mutex
	var all sync.WaitGroup
	var taken []float64
	failed := 0
	random := rand.New(rand.NewSource(time.Now().UnixNano()))
	begin, usedBefore := time.Now(), processorTime()
	for n := 0; n < int(spec.Rate*spec.Seconds); n++ {
		due := begin.Add(milliseconds(float64(n) * 1000 / spec.Rate))
		time.Sleep(time.Until(due))
		all.Add(1)
		go func(key string, isPut bool) {
			defer all.Done()
			limited, cancel := context.WithTimeout(context.Background(), steadyWaitMax)
			defer cancel()
			var err error
			if isPut {
				_, err = client.Put(limited, key, text)
			} else {
				_, err = client.Get(limited, key)
			}
			took := time.Since(due)
			lock.Lock()
			defer lock.Unlock()
			if err != nil {
				failed++
				return
			}
			if isPut {
				puts++
			}
			taken = append(taken, float64(took.Nanoseconds())/1000)
		}(keyAt(random.Intn(spec.Keys)), spec.Operation == "put" || n%4 == 0)
	}
	all.Wait()
	cores := float64(processorTime()-usedBefore) / float64(time.Since(begin))
	if spec.Watched {
		awaitEvents(&events, puts*int64(len(servers)))
	}
	return summary([][]float64{taken}, []int{failed}, spec.Seconds, cores)
}

// Watches all keys at one member, with their previous values.
func countEvents(server string, events *int64) {
	channel := connect([]string{server}).Watch(
		context.Background(), "bench/", clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithCreatedNotify(),
	)
	<-channel
	go func() {
		for response := range channel {
			must(response.Err())
			atomic.AddInt64(events, int64(len(response.Events)))
		}
	}()
}

// A store that left its watchers behind would look cheaper than it is.
func awaitEvents(events *int64, expected int64) {
	deadline := time.Now().Add(steadyWaitMax)
	for atomic.LoadInt64(events) < expected {
		if time.Now().After(deadline) {
			must(fmt.Errorf("the watchers got %d events of %d", atomic.LoadInt64(events), expected))
		}
		time.Sleep(time.Millisecond)
	}
}
