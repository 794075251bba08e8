package main

import (
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
)

// From a put's answer to its event. The watcher is at each member in turn, and the puts go to all of them.
func delay(servers []string, spec task) any {
	writer := connect(servers)
	value := strings.Repeat("v", spec.ValueBytes)
	var taken []float64
	for round := 0; round < spec.Rounds; round++ {
		client := connect([]string{servers[round%len(servers)]})
		// A member that lags would otherwise deliver the last put of the round before.
		_, err := client.Get(context.Background(), watchedKey)
		must(err)
		channel := client.Watch(context.Background(), watchedKey, clientv3.WithCreatedNotify())
		<-channel
		seen := make(chan time.Time, spec.Puts)
		go func() {
			for response := range channel {
				for range response.Events {
					seen <- time.Now()
				}
			}
		}()
		for put := 0; put < spec.Puts; put++ {
			_, err := writer.Put(context.Background(), watchedKey, value)
			answered := time.Now()
			must(err)
			taken = append(taken, math.Max(0, (<-seen).Sub(answered).Seconds()*1000))
			time.Sleep(milliseconds(spec.IntervalMs))
		}
		client.Close()
	}
	return map[string]any{"taken_ms": taken}
}

// The first keys below the prefix, with the count of all.
func page(servers []string, spec task) any {
	client := connect(servers)
	end := time.Now().Add(milliseconds(spec.Seconds * 1000))
	var taken []float64
	for len(taken) < spec.Rounds || time.Now().Before(end) {
		began := time.Now()
		found, err := client.Get(context.Background(), "bench/", clientv3.WithPrefix(), clientv3.WithLimit(rangeKeys))
		must(err)
		taken = append(taken, time.Since(began).Seconds()*1000)
		if found.Count != int64(spec.Keys) {
			must(fmt.Errorf("a page of %d counts %d keys, not %d", len(found.Kvs), found.Count, spec.Keys))
		}
	}
	return map[string]any{"taken_ms": taken}
}

// The first keys, all in one response.
func list(servers []string, spec task) any {
	client := connect(servers)
	end := time.Now().Add(milliseconds(spec.Seconds * 1000))
	var taken []float64
	for time.Now().Before(end) {
		began := time.Now()
		found, err := client.Get(context.Background(), keyAt(0), clientv3.WithRange(keyAt(spec.Keys)))
		must(err)
		taken = append(taken, time.Since(began).Seconds()*1000)
		if len(found.Kvs) != spec.Keys {
			must(fmt.Errorf("a list of %d keys returned %d", spec.Keys, len(found.Kvs)))
		}
	}
	return map[string]any{"taken_ms": taken}
}
