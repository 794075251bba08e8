#!/bin/sh
# Process 1 of the run's namespaces: gives Kubernetes its own view of all that it would change, then runs a command.
# Usage: isolate.sh DIRECTORY ADDRESS COMMAND...
set -eu
[ $$ = 1 ] || { echo 'this script is started by: npm run test:chart' >&2; exit 1; }
directory=$1 address=$2
shift 2

ip link set lo up
ip address add "$address/32" dev lo
ip route add default dev lo

# Mounted anew, /sys shows this network, and each hierarchy begins at the run's cgroup.
hierarchies=$(grep -E '^\S+ \S+ cgroup2? ' /proc/mounts)
umount --lazy /sys
mount -t sysfs -o ro sysfs /sys
mount -t tmpfs tmpfs /sys/fs/cgroup
echo "$hierarchies" | while read -r source path type options _; do
  mkdir -p "$path"
  mount -t "$type" -o "$options" "$source" "$path"
done
# In version 2, a cgroup has either processes or children with limits.
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
  mkdir /sys/fs/cgroup/node
  echo $$ >/sys/fs/cgroup/node/cgroup.procs
fi

mount -t tmpfs tmpfs /run
for path in /var/lib /var/log /var/tmp; do
  mkdir -p "$directory$path"
  mount --bind "$directory$path" "$path"
done

cover() {
  file=$(mktemp -p /run)
  printf '%b\n' "$2" >"$file"
  mount --bind -o ro "$file" "$1"
}

# The checks look names up as a pod does. The file may be a link into the emptied /run.
resolver=$(readlink -m /etc/resolv.conf)
case $resolver in /run/*) install -D /dev/null "$resolver" ;; esac
cover "$resolver" "nameserver $address\nsearch default.svc.cluster.local svc.cluster.local cluster.local"

# A kubelet insists on these values, which belong to the whole machine. It reads them from plain files instead.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
  kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  cover "/proc/sys/${setting%=*}" "${setting#*=}"
done

# unshare has made all mounts private, so they are now shared with the containers only.
mount --make-rshared /
# The shell stays to collect orphans.
"$@"
exit $?
