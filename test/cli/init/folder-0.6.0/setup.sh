#!/bin/sh
# Saves the context prod for quoratectl, adds the cluster's users, and enables authentication.
set -eu
cd -- "$(dirname -- "$0")"
umask 077
contexts=${XDG_CONFIG_HOME:-$HOME/.config}/quorate/context
saved=$contexts/prod.yaml
if [ -e "$saved" ] && [ "$(cat context.yaml)" != "$(cat "$saved")" ]; then
  echo "setup.sh: another context named prod already exists. Rename or delete $saved" >&2
  exit 1
fi
mkdir -p "$contexts"
cp context.yaml "$saved"

# Variables would override the context, and could lead to another cluster.
for variable in $(env | sed -n 's/^\(QUORATECTL_[A-Z_]*\)=.*/\1/p'); do unset "$variable"; done
ctl() { quoratectl --context prod --dial-timeout 20s --command-timeout 30s "$@"; }
has() { ctl "$1" get "$2" >/dev/null 2>&1; }

ctl endpoint health
# The cluster exists, so a node that is installed again from this folder must not create another.
for file in nodes/*/*.yaml; do
  [ -f "$file" ] || continue
  sed 's/^initial-cluster-state: new$/initial-cluster-state: existing/' "$file" >"$file.new"
  mv "$file.new" "$file"
done

# Otherwise a second run would bring back the users and permissions that were removed since the first.
if ctl auth status | grep -q 'Status: true'; then
  echo "Authentication is already enabled, so the users are left as they are."
  exit
fi
has user root || echo 64eef76bf20a095a54328e9a78268289896c1d4f2b0d1eec | ctl user add root --interactive=false
has user orders || echo 0bf1ae4d10fc4f350cbfb16266692279e53aa364606d4b9c | ctl user add orders --interactive=false
has role orders || ctl role add orders
ctl role grant-permission orders readwrite /orders/ --prefix
ctl user grant-role orders orders
ctl auth enable
