package mirror

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
)

func must(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// start runs envtest, which takes its programs from KUBEBUILDER_ASSETS, and the controller. The client has no cache.
func start(t *testing.T) client.Client {
	plane := &envtest.Environment{}
	plane.ControlPlane.Etcd = &envtest.Etcd{Out: os.Stderr, Err: os.Stderr}
	// Otherwise the API server looks for a default route, which a machine without a network lacks.
	plane.ControlPlane.GetAPIServer().Configure().Set("advertise-address", "192.0.2.1")
	config, err := plane.Start()
	must(t, "start envtest", err)
	t.Cleanup(func() { must(t, "stop envtest", plane.Stop()) })

	host, err := manager.New(config, manager.Options{
		Metrics:        server.Options{BindAddress: "0"},
		LeaderElection: true, LeaderElectionID: "mirror", LeaderElectionNamespace: "default",
	})
	must(t, "make the manager", err)
	must(t, "register the controller", Register(host))
	ended := make(chan error)
	go func() { ended <- host.Start(t.Context()) }()
	t.Cleanup(func() { must(t, "run the manager", <-ended) })

	api, err := client.New(config, client.Options{})
	must(t, "make a client", err)
	return api
}

func awaitCopy(t *testing.T, api client.Client, source *core.ConfigMap) *core.ConfigMap {
	t.Helper()
	var mirror core.ConfigMap
	key := client.ObjectKey{Namespace: source.Namespace, Name: source.Name + "-copy"}
	matches := func(ctx context.Context) (bool, error) {
		err := api.Get(ctx, key, &mirror)
		return err == nil && mirror.Data["value"] == source.Data["value"], client.IgnoreNotFound(err)
	}
	must(t, "wait for "+key.Name, wait.PollUntilContextTimeout(t.Context(), 20*time.Millisecond, time.Minute, true, matches))
	return &mirror
}

func TestCopiesFollowTheirSources(t *testing.T) {
	api, ctx := start(t), t.Context()
	for n := range 20 {
		source := &core.ConfigMap{
			ObjectMeta: meta.ObjectMeta{Namespace: "default", Name: fmt.Sprint("source-", n), Labels: map[string]string{"mirror": "yes"}},
			Data:       map[string]string{"value": "first"},
		}
		must(t, "create", api.Create(ctx, source))
		awaitCopy(t, api, source)

		stale := source.DeepCopy()
		source.Data["value"] = "second"
		must(t, "update", api.Update(ctx, source))
		if err := api.Update(ctx, stale); !errors.IsConflict(err) {
			t.Fatalf("an update of an old version must be a conflict, but gave: %v", err)
		}

		must(t, "delete the copy", api.Delete(ctx, awaitCopy(t, api, source)))
		awaitCopy(t, api, source)
	}
}
