package main

import (
	"context"
	"math/rand"
	"sync"
	"time"
)

const steadyWaitMax = 10 * time.Second

// Puts at a fixed rate, whether or not earlier ones were answered. A put's time counts from when it was due.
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
		go func(key string) {
			defer all.Done()
			limited, cancel := context.WithTimeout(context.Background(), steadyWaitMax)
			defer cancel()
			_, err := client.Put(limited, key, text)
			took := time.Since(due)
			lock.Lock()
			defer lock.Unlock()
			if err != nil {
				failed++
				return
			}
			taken = append(taken, float64(took.Nanoseconds())/1000)
		}(keyAt(random.Intn(spec.Keys)))
	}
	all.Wait()
	cores := float64(processorTime()-usedBefore) / float64(time.Since(begin))
	return summary([][]float64{taken}, []int{failed}, spec.Seconds, cores)
}
