// Registers itself, follows config/ and campaigns, with nothing but a NATS client. Usage: go run . NAME
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"math"
	"math/rand"
	"os"
	"os/signal"
	"sync/atomic"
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
	Cursor, Token         string
	Reset, Complete, Held bool
	Rev, Valid_ms         int64
}

var (
	app     = readApp()
	sender  = nats.NewInbox() // a random name: under load, named senders take turns
	token   atomic.Value
	noLease time.Time
)

// send makes one attempt. An error of the cluster is part of the response.
func send(nc *nats.Conn, subject string, request fields, token string) (r response, err error) {
	body, _ := json.Marshal(request)
	header := nats.Header{"Quorate-Timeout-Ms": {"3000"}, "Quorate-Sender": {sender}}
	if token != "" {
		header.Set("Quorate-Token", token)
	}
	message, err := nc.RequestMsg(&nats.Msg{Subject: app.ClusterName + "." + subject, Header: header, Data: body}, 3*time.Second)
	if err == nil {
		err = json.Unmarshal(message.Data, &r)
	}
	return r, err
}

// sendAsUser logs in whenever the cluster asks for it, and then sends the request again.
func sendAsUser(nc *nats.Conn, subject string, request fields) (response, error) {
	current, _ := token.Load().(string)
	r, err := send(nc, subject, request, current)
	needsLogin := r.Error["code"] == "Unauthenticated" || r.Error["message"] == "etcdserver: user name is empty"
	if !needsLogin || app.Username == "" {
		return r, err
	}
	login, err := send(nc, "auth.authenticate", fields{"name": app.Username, "password": app.UserPassword}, "")
	if err != nil || login.Error != nil {
		return login, err
	}
	token.Store(login.Token)
	return send(nc, subject, request, login.Token)
}

// call repeats a request until it succeeds or ctx ends. It also returns when the last attempt was sent.
func call(ctx context.Context, nc *nats.Conn, subject string, expires time.Time, request fields) (response, time.Time) {
	for pause := 0.25; ctx.Err() == nil; pause = math.Min(2*pause, 4) {
		sent := time.Now()
		r, err := sendAsUser(nc, subject, request)
		if err != nil { // also a timeout, no responders, or no connection
			log.Println(subject, "failed:", err)
		} else if r.Error != nil {
			log.Println(subject, "failed:", r.Error)
		} else {
			return r, sent
		}
		if time.Now().Before(expires) { // the caller's lease can still be saved
			pause = math.Min(pause, 1)
		}
		sleep(ctx, pause/2, pause)
	}
	return response{}, time.Time{}
}

// sleep pauses for a random number of seconds, or until ctx ends.
func sleep(ctx context.Context, least, most float64) {
	select {
	case <-time.After(time.Duration((least + rand.Float64()*(most-least)) * float64(time.Second))):
	case <-ctx.Done():
	}
}

func register(ctx context.Context, nc *nats.Conn, name string) {
	value, _ := json.Marshal(fields{"Addr": name + ":8080"})
	for expires := noLease; ctx.Err() == nil; sleep(ctx, 2.5, 3.5) {
		_, sent := call(ctx, nc, "kv.put", expires, fields{"key": app.prefix() + "services/" + name, "value": string(value), "ttl": 10, "renew": true})
		expires = sent.Add(10 * time.Second)
	}
}

func follow(ctx context.Context, nc *nats.Conn) {
	config, cursor := map[string]any{}, ""
	for ctx.Err() == nil {
		r, _ := call(ctx, nc, "watch.history", noLease, fields{"key": app.prefix() + "config/", "prefix": true, "cursor": cursor, "wait_ms": 2000})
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
	election := app.prefix() + "boss"
	holder := nats.NewInbox() // any name that no other process has
	for expires := noLease; ctx.Err() == nil; {
		r, sent := call(ctx, nc, "election.campaign", expires, fields{"name": election, "holder": holder, "value": name, "ttl": 10, "wait_ms": 2000})
		expires = sent.Add(10 * time.Second)
		if r.Held && time.Since(sent)+time.Second < time.Duration(r.Valid_ms)*time.Millisecond {
			fmt.Println("leading with token", r.Rev)
			time.Sleep(time.Second) // one step of work, which must end within valid_ms
		}
	}
	leaving, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	call(leaving, nc, "election.resign", noLease, fields{"name": election, "holder": holder})
}

func main() {
	nc, err := app.connect()
	if err != nil {
		log.Fatal(err)
	}
	ctx, _ := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	go register(ctx, nc, os.Args[1])
	go follow(ctx, nc)
	lead(ctx, nc, os.Args[1])
}
