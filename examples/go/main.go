// Registers itself, follows config/ and campaigns, with nothing but a NATS client. Usage: go run . NAME
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/nats-io/nats.go"
)

type fields map[string]any

type response struct {
	Error  map[string]any
	Events []struct {
		Type, Omitted string
		KV            struct{ Key, Value any }
	}
	Cursor                string
	Reset, Complete, Held bool
	Rev, Valid_ms         int64
}

// call repeats a request until it succeeds or ctx ends. It also returns when the last attempt was sent.
func call(ctx context.Context, nc *nats.Conn, subject string, request fields) (response, time.Time) {
	body, _ := json.Marshal(request)
	for ; ctx.Err() == nil; time.Sleep(250 * time.Millisecond) {
		var r response
		sent := time.Now()
		message, err := nc.Request("quorate."+subject, body, 3*time.Second)
		if err != nil || json.Unmarshal(message.Data, &r) != nil {
			continue
		} else if r.Error == nil {
			return r, sent
		} else if r.Error["retry"] != true {
			log.Fatal(r.Error)
		}
	}
	return response{}, time.Time{}
}

func register(ctx context.Context, nc *nats.Conn, name string) {
	for ; ctx.Err() == nil; time.Sleep(3 * time.Second) {
		call(ctx, nc, "kv.put", fields{"key": "services/" + name, "value": "up", "ttl": 10, "renew": true})
	}
}

func follow(ctx context.Context, nc *nats.Conn) {
	config, cursor := map[string]any{}, ""
	for ctx.Err() == nil {
		r, _ := call(ctx, nc, "watch.history", fields{"key": "config/", "prefix": true, "cursor": cursor, "wait_ms": 2000})
		if r.Reset {
			config = map[string]any{}
		}
		for _, event := range r.Events {
			delete(config, fmt.Sprint(event.KV.Key))
			if event.Type == "put" && event.Omitted == "" {
				config[fmt.Sprint(event.KV.Key)] = event.KV.Value
			}
		}
		if r.Complete && (r.Reset || len(r.Events) > 0) {
			fmt.Println("config", config)
		}
		cursor = r.Cursor
	}
}

func lead(ctx context.Context, nc *nats.Conn, name string) {
	holder := nats.NewInbox() // any name that no other process has
	for ctx.Err() == nil {
		r, sent := call(ctx, nc, "election.campaign", fields{"name": "boss", "holder": holder, "value": name, "ttl": 10, "wait_ms": 2000})
		if r.Held && time.Since(sent)+time.Second < time.Duration(r.Valid_ms)*time.Millisecond {
			fmt.Println("leading with token", r.Rev)
			time.Sleep(time.Second) // one step of work, which must end within valid_ms
		}
	}
	leaving, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	call(leaving, nc, "election.resign", fields{"name": "boss", "holder": holder})
}

func main() {
	nc, err := nats.Connect(os.Getenv("QUORATE_SERVERS"), nats.MaxReconnects(-1))
	if err != nil {
		log.Fatal(err)
	}
	ctx, _ := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	go register(ctx, nc, os.Args[1])
	go follow(ctx, nc)
	lead(ctx, nc, os.Args[1])
}
