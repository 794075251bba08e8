package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

const listedKeys = 20

// Times one call after another: a list that follows a put, or a lock with its unlock.
func oneCaller(servers []string, spec task) any {
	client := connect(servers)
	next := listAfterPut
	if spec.Operation == "lock" {
		next = lockAndUnlock
	}
	timeCall := next(client, strings.Repeat("v", spec.ValueBytes))
	end := time.Now().Add(milliseconds(spec.Seconds * 1000))
	var taken []float64
	for time.Now().Before(end) {
		taken = append(taken, timeCall().Seconds()*1000)
	}
	return map[string]any{"taken_ms": taken}
}

func listAfterPut(client *clientv3.Client, value string) func() time.Duration {
	puts := 0
	put := func() {
		_, err := client.Put(context.Background(), fmt.Sprintf("listed/%02d", puts%listedKeys), value)
		must(err)
		puts++
	}
	for puts < listedKeys {
		put()
	}
	return func() time.Duration {
		put()
		began := time.Now()
		_, err := client.Get(context.Background(), "listed/", clientv3.WithPrefix())
		must(err)
		return time.Since(began)
	}
}

func lockAndUnlock(client *clientv3.Client, _ string) func() time.Duration {
	session, err := concurrency.NewSession(client)
	must(err)
	mutex := concurrency.NewMutex(session, "locked")
	return func() time.Duration {
		began := time.Now()
		must(mutex.Lock(context.Background()))
		must(mutex.Unlock(context.Background()))
		return time.Since(began)
	}
}
