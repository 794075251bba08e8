// The load on etcd, by its own Go client. It has the same interface as quorate-load/main.ts (see tasks.ts): a task as
// JSON in the only argument, and one line of JSON as the result.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

type given struct {
	Target struct {
		Servers []string `json:"servers"`
		User    login    `json:"user"`
	} `json:"target"`
	Task task `json:"task"`
}

type login struct {
	Name     string `json:"username"`
	Password string `json:"userPassword"`
}

// Empty without authentication.
var user login

type task struct {
	Mode        string  `json:"mode"`
	Operation   string  `json:"operation"`
	Callers     int     `json:"callers"`
	Connections int     `json:"connections"`
	Keys        int     `json:"keys"`
	ValueBytes  int     `json:"value_bytes"`
	WarmSeconds float64 `json:"warm_seconds"`
	Seconds     float64 `json:"seconds"`
	Rate        float64 `json:"rate"`
	TimeoutMs   float64 `json:"timeout_ms"`
	Pid         int     `json:"pid"`
	Signal      string  `json:"signal"`
	Idle        bool    `json:"idle"`
	IntervalMs  float64 `json:"interval_ms"`
	CalmMs      float64 `json:"calm_ms"`
	Watchers    int     `json:"watchers"`
	Puts        int     `json:"puts"`
	Writers     int     `json:"writers"`
	Rounds      int     `json:"rounds"`
	Watched     bool    `json:"watched"`
	Leases      int     `json:"leases"`
	TTLSeconds  float64 `json:"ttl_seconds"`
	Pids        []int   `json:"pids"`
}

// The same as in tasks.ts.
const (
	rangeKeys      = 100
	fillKeysPerTxn = 100
	fillCallers    = 20
	electionPutMax = 5 * time.Second
	electionRetry  = 10 * time.Millisecond
)

func main() {
	var spec given
	must(json.Unmarshal([]byte(os.Args[1]), &spec))
	user = spec.Target.User
	var result any
	switch spec.Task.Mode {
	case "load":
		result = load(spec.Target.Servers, spec.Task)
	case "steady":
		result = steady(spec.Target.Servers, spec.Task)
	case "fleet":
		result = fleet(spec.Target.Servers, spec.Task)
	case "fill":
		result = fill(spec.Target.Servers, spec.Task)
	case "election":
		result = election(spec.Target.Servers, spec.Task)
	case "delay":
		result = delay(spec.Target.Servers, spec.Task)
	case "oneCaller":
		result = oneCaller(spec.Target.Servers, spec.Task)
	case "page":
		result = page(spec.Target.Servers, spec.Task)
	case "list":
		result = list(spec.Target.Servers, spec.Task)
	case "watch":
		result = watch(spec.Target.Servers, spec.Task)
	case "stalled":
		result = stalled(spec.Target.Servers, spec.Task)
	case "leases":
		result = leases(spec.Target.Servers, spec.Task)
	case "site":
		siteCaller(spec.Target.Servers)
		return
	default:
		must(fmt.Errorf("no such mode: %q", spec.Task.Mode))
	}
	must(json.NewEncoder(os.Stdout).Encode(result))
}

func must(err error) {
	if err == nil {
		return
	}
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}

func connect(servers []string) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{
		Endpoints: servers, DialTimeout: 10 * time.Second, Username: user.Name, Password: user.Password,
	})
	must(err)
	return client
}

func milliseconds(count float64) time.Duration {
	return time.Duration(count * float64(time.Millisecond))
}

func keyAt(index int) string { return fmt.Sprintf("bench/%08d", index) }

// One call of an operation on keys chosen at random.
func call(client *clientv3.Client, random *rand.Rand, operation string, keys int, value string) error {
	background := context.Background()
	key := keyAt(random.Intn(keys))
	var err error
	switch operation {
	case "put":
		_, err = client.Put(background, key, value)
	case "get":
		_, err = client.Get(background, key)
	case "get-serializable":
		_, err = client.Get(background, key, clientv3.WithSerializable())
	case "mixed":
		if random.Float64() < 0.25 {
			_, err = client.Put(background, key, value)
		} else {
			_, err = client.Get(background, key)
		}
	case "txn":
		exists := clientv3.Compare(clientv3.Version(key), ">", 0)
		_, err = client.Txn(background).If(exists).Then(clientv3.OpPut(key, value)).Commit()
	case "range":
		from := random.Intn(keys - rangeKeys)
		_, err = client.Get(background, keyAt(from), clientv3.WithRange(keyAt(from+rangeKeys)))
	default:
		must(fmt.Errorf("no such operation: %q", operation))
	}
	return err
}

func fill(servers []string, spec task) any {
	client := connect(servers)
	value := strings.Repeat("v", spec.ValueBytes)
	began := time.Now()
	var next int64
	var all sync.WaitGroup
	if spec.Callers == 0 {
		spec.Callers = fillCallers
	}
	for caller := 0; caller < spec.Callers; caller++ {
		all.Add(1)
		go func() {
			defer all.Done()
			for {
				from := int(atomic.AddInt64(&next, fillKeysPerTxn)) - fillKeysPerTxn
				if from >= spec.Keys {
					return
				}
				var puts []clientv3.Op
				for index := from; index < from+fillKeysPerTxn && index < spec.Keys; index++ {
					puts = append(puts, clientv3.OpPut(keyAt(index), value))
				}
				_, err := client.Txn(context.Background()).Then(puts...).Commit()
				must(err)
			}
		}()
	}
	all.Wait()
	return map[string]float64{"seconds": time.Since(began).Seconds()}
}
