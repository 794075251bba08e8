#!/bin/sh
# Installs a node on this machine, and starts it with systemd. Run it as root. It overwrites nothing.
name=n1
set -eu
cd -- "$(dirname -- "$0")"
PATH=$PATH:/usr/sbin:/sbin
files="peer.key $name.yaml"
config=/etc/quorate/$name.yaml
fail() { echo "install.sh: $1" >&2; exit 1; }
has_systemd() { [ -d /run/systemd/system ]; }
is_installed() { [ -e "/etc/quorate/$1" ]; }
is_same() { is_installed "$1" && [ "$(cat "./$1")" = "$(cat "/etc/quorate/$1")" ]; }

[ "$(id -u)" = 0 ] || fail "run this as root"
! has_systemd || [ -x /usr/local/bin/quorate ] || fail "/usr/local/bin/quorate is missing: install Quorate first"
for file in $files; do
  [ -f "./$file" ] || fail "$file is missing in $PWD"
  if is_installed "$file" && ! is_same "$file"; then
    is_same peer.key ||
      fail "/etc/quorate/$file already exists, with other content. If no node uses it, move it away"
    echo "Keeping /etc/quorate/$file, although the file in this folder differs."
  fi
done

id quorate >/dev/null 2>&1 ||
  useradd --system --user-group --home-dir /var/lib/quorate --shell /usr/sbin/nologin quorate
[ -d /etc/quorate ] || install -d -m 755 /etc/quorate
install -d -o quorate -m 700 "/var/lib/quorate/$name" /var/backups/quorate
for file in $files; do
  is_installed "$file" || install -o quorate -m 600 "./$file" /etc/quorate/
done

if ! has_systemd; then
  echo "The files are installed, but systemd is not running. Start this command as the user quorate:"
  echo "  quorate serve --config-file $config"
  echo "When it prints ready:, set initial-cluster-state to existing in that file."
  exit
fi
[ -e /etc/systemd/system/quorate@.service ] || install -m 644 quorate@.service /etc/systemd/system/
systemctl daemon-reload
unfinished() { fail "the installation of $name is not finished. Run this script again, even if the node starts later"; }
trap unfinished INT TERM
echo "Starting $name. It waits for NATS and the other members. To see its log, run: journalctl -fu quorate@$name"
systemctl enable --quiet "quorate@$name"
# A node that is still starting may have settings that were corrected since.
systemctl is-active --quiet "quorate@$name" || systemctl restart "quorate@$name" || unfinished
# From now on, a node that has lost its disk never creates a second, empty cluster.
sed -i 's/^initial-cluster-state: new$/initial-cluster-state: existing/' "$config"
echo "$name is ready. If $PWD is only a copy, delete it, because it holds secrets."
