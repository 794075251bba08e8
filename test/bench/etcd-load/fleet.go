package main

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

// The same as in test/process/support/fleet-main.ts.
const (
	fleetConnections = 20
	fleetStart       = time.Second
	fleetRetry       = 250 * time.Millisecond
)

// Callers that put, give up after their timeout, and try again. Counts the puts that succeed in each second.
func fleet(servers []string, spec task) any {
	var clients []*clientv3.Client
	for len(clients) < fleetConnections {
		clients = append(clients, connect(servers))
	}
	value := strings.Repeat("v", spec.ValueBytes)
	var count int64
	for caller := 0; caller < spec.Callers; caller++ {
		go func(caller int) {
			time.Sleep(fleetStart * time.Duration(caller) / time.Duration(spec.Callers))
			for {
				limited, cancel := context.WithTimeout(context.Background(), milliseconds(spec.TimeoutMs))
				_, err := clients[caller%fleetConnections].Put(limited, fmt.Sprint("fleet/", caller), value)
				cancel()
				if err == nil {
					atomic.AddInt64(&count, 1)
				} else {
					time.Sleep(fleetRetry)
				}
			}
		}(caller)
	}
	began := time.Now()
	served := make([]int64, int(spec.Seconds))
	for second := range served {
		time.Sleep(time.Until(began.Add(time.Duration(second+1) * time.Second)))
		served[second] = atomic.SwapInt64(&count, 0)
	}
	return map[string]any{"served": served}
}
