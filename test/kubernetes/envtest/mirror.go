// Package mirror is a small controller: it keeps a copy of each ConfigMap that has the label "mirror".
package mirror

import (
	"context"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// Register adds the controller to a manager. It reads through the manager's cache, so it acts only on what watches deliver.
func Register(host manager.Manager) error {
	api := host.GetClient()
	run := func(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
		var source core.ConfigMap
		if err := api.Get(ctx, request.NamespacedName, &source); err != nil || source.Labels["mirror"] == "" {
			return reconcile.Result{}, client.IgnoreNotFound(err)
		}
		mirror := &core.ConfigMap{ObjectMeta: meta.ObjectMeta{Namespace: source.Namespace, Name: source.Name + "-copy"}}
		_, err := controllerutil.CreateOrUpdate(ctx, api, mirror, func() error {
			mirror.Data = source.Data
			return controllerutil.SetControllerReference(&source, mirror, host.GetScheme())
		})
		return reconcile.Result{}, err
	}
	return builder.ControllerManagedBy(host).For(&core.ConfigMap{}).Owns(&core.ConfigMap{}).Complete(reconcile.Func(run))
}
