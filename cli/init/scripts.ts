/** The two shell scripts that `quorate init` writes. They hold no settings, so changes leave them alone. */
import { readFileSync } from 'node:fs';
import type { File } from './folder/writing.js';
import { directories } from './options.js';

const UNIT = 'quorate@.service';
export const INSTALL_SCRIPT = 'install.sh';

/** The scripts of version 0.6.0 lack this line. They have the settings built in, and must be replaced. */
export const SCRIPT_MARK = '# Written by quorate init, script format 2.';

/** The `install.sh` of version 0.7.0 lacks this flag, and so tries no login. */
export const INSTALL_STEP = '--install-step';

export const setupScript: File = {
  path: 'setup.sh',
  content: `#!/bin/sh
# Saves the context for quoratectl, gives the cluster the users of this folder, and enables authentication.
# Run it again whenever quorate init says so.
${SCRIPT_MARK}
set -eu
quorate init --setup=true -- "$(dirname -- "$0")"
`,
};

/** Within the folder of the node. */
export const installFiles = (name: string): readonly File[] => [
  { path: UNIT, content: readFileSync(new URL(`../../../deploy/systemd/${UNIT}`, import.meta.url)) },
  { path: INSTALL_SCRIPT, content: [heading(name), CHECKS, INSTALL, RESTORE, START].join('\n') },
];

/** A member's name needs no quotes. */
const heading = (name: string): string => `#!/bin/sh
# Installs a node on this machine, and starts it with systemd. Run it as root.
# On an installed node, it applies the new lines of NAME.changes, and overwrites nothing else.
# With a backup file as its argument, it replaces the node's data.
${SCRIPT_MARK}
name=${name}
set -eu
fail() { echo "install.sh: $1" >&2; exit 1; }
case $#:\${2-} in
  [01]: | 2:--bump-revision=* | 3:--bump-revision) ;;
  *) fail "give no argument, or one backup file, which --bump-revision NUMBER may follow" ;;
esac
[ $# = 0 ] || [ -f "$1" ] || fail "there is no backup file $1"
backup=\${1:+$(realpath -- "$1")}
[ $# = 0 ] || shift
cd -- "$(dirname -- "$0")"
umask 077
PATH=$PATH:/usr/local/bin:/usr/sbin:/sbin
etc=${directories.config}
data=${directories.data}/$name
config=$etc/$name.yaml
records=${directories.data}-records
has_systemd() { [ -d /run/systemd/system ]; }
is_running() { has_systemd && systemctl show --value -p ActiveState "quorate@$name" | grep -qvx -e inactive -e failed; }
# This also finds a node that systemd has not started.
is_store_open() {
  for lock in "$data"/store/*/LOCK; do
    for open in /proc/[0-9]*/fd/*; do [ ! "$open" -ef "$lock" ] || return 0; done
  done
  return 1
}
is_installed() { [ -e "$etc/$1" ]; }
is_same() { is_installed "$1" && [ "$(cat "./$1")" = "$(cat "$etc/$1")" ]; }
keeping() { echo "Keeping $1, although the file in this folder differs."; }
enable_unit() {
  [ -e /etc/systemd/system/${UNIT} ] || install -m 644 ${UNIT} /etc/systemd/system/
  systemctl daemon-reload
  systemctl enable --quiet "quorate@$name"
}
`;

const CHECKS = `[ "$(id -u)" = 0 ] || fail "run this as root"
! has_systemd || [ -x /usr/local/bin/quorate ] || fail "/usr/local/bin/quorate is missing: install Quorate first"
[ -f "./$name.yaml" ] || fail "$name.yaml is missing in $PWD"
# Quorate reads the node's file. If it is not on PATH, this script reads lines of the form "flag: value".
steps=$(quorate init --help 2>/dev/null | grep -e ${INSTALL_STEP} || true)
has_steps() { [ -n "$steps" ]; }
step() { quorate init ${INSTALL_STEP} "$1" -- "./$name.yaml" || exit 1; }
# The node's configuration, and the files in $etc that it names.
if has_steps; then
  files=$(step files)
else
  echo "Warning: quorate is not on PATH, or is too old, so the node's login is not tried." >&2
  files="$(tr -d '\\r"\\047' <"./$name.yaml" |
    awk -v etc="$etc/" '/^[a-z]/ && sub("^" etc, "", $2) && $2 !~ "/" { print $2 }')"
fi
# One name a line, because a name may have spaces.
IFS='
'
files="$files$IFS$name.yaml"

# Each line is a time, then "file NAME DIGEST_BEFORE" or "setting KEY".
changes=$(cat "./$name.changes" 2>/dev/null || true)
! is_installed "$name.changes" || changes=$(echo "$changes" | grep -vxFf "$etc/$name.changes" || true)
changed() { echo "$changes" | awk -v kind="$1" '$2 == kind { print $3 }' | sort -u; }
is_changed() { changed "$1" | grep -qxF -- "$2"; }
has_earlier_key() { is_installed peer.key && echo "$changes" | grep -q "$(sha256sum <"$etc/peer.key" | cut -c -64)"; }

for file in $files; do
  [ -f "./$file" ] || { is_installed "$file" && ! is_changed file "$file"; } || fail "$file is missing in $PWD"
  [ -f "./$file" ] && is_installed "$file" && ! is_same "$file" || continue
  is_same peer.key || has_earlier_key ||
    fail "$etc/$file already exists, with other content. If no node uses it, move it away"
  [ "$file" = "$name.yaml" ] || is_changed file "$file" || keeping "$etc/$file"
done
[ ! -f "./$name.env" ] || is_same "$name.env" || echo "Not installing $name.env: copy it to $etc yourself."
unit=/etc/systemd/system/${UNIT}
[ ! -f "$unit" ] || [ "$(grep -v '^#' "$unit")" = "$(grep -v '^#' ${UNIT})" ] || keeping "$unit"
if is_running; then
  [ -z "$backup" ] || fail "$name is running. Before a restore, stop all nodes: systemctl stop quorate@$name"
  is_same peer.key || fail "$name is running. Before the peer key changes, stop all nodes: systemctl stop quorate@$name"
fi
[ -z "$backup" ] || ! is_store_open || fail "a process is using $data. Before a restore, stop all nodes"
if is_changed setting nats-password; then
  ! grep -qs '^ *QUORATE_NATS_PASSWORD=' "$etc/$name.env" ||
    fail "QUORATE_NATS_PASSWORD in $etc/$name.env would override the new password: remove it, and restart the node"
fi
if has_steps && is_installed "$name.yaml"; then step check; fi
`;

const INSTALL = `id quorate >/dev/null 2>&1 ||
  useradd --system --user-group --home-dir ${directories.data} --shell /usr/sbin/nologin quorate
for directory in "$etc" ${directories.data}; do [ -d "$directory" ] || install -d -m 755 "$directory"; done
install -d -o quorate -m 700 "$data" "$records" ${directories.backups}
# Without its configuration, the node of an earlier cluster was removed on purpose.
is_installed "$name.yaml" || rm -f "$records/$name"

# A running node never sees half a file.
put() { cat >"$1.new"; chown quorate "$1.new"; sync "$1.new"; mv "$1.new" "$1"; }
# Prints the installed settings, with this one as it is in the folder.
with_setting() {
  awk -v key="$1" '
    /^[^ \\t#-]/ { name = tolower($1); gsub(/_/, "-", name); gsub(/["\\047]|:.*/, "", name); is_key = name == key }
    /^(#|$)/ { if (NR != FNR) print; next }
    NR == FNR { if (is_key) setting = setting $0 "\\n"; next }
    is_key { printf "%s", setting; setting = ""; next }
    { print }
    END { printf "%s", setting }' "./$name.yaml" "$config"
}
for file in $files; do
  if is_installed "$file"; then
    is_changed file "$file" && ! is_same "$file" || continue
    echo "Replacing $etc/$file."
  fi
  put "$etc/$file" <"./$file"
done
for key in $(changed setting); do
  if has_steps; then settings=$(step "setting:$key"); else settings=$(with_setting "$key"); fi
  [ -n "$settings" ] && [ "$settings" != "$(cat "$config")" ] || continue
  echo "Setting $key in $config."
  printf '%s\\n' "$settings" | put "$config"
done
has_steps || is_same "$name.yaml" || keeping "$config"
if [ -n "$changes" ]; then
  applied=$(cat "$etc/$name.changes" 2>/dev/null || true; echo "$changes")
  echo "$applied" | put "$etc/$name.changes"
fi
`;

const RESTORE = `if [ -n "$backup" ]; then
  old=$data.before-$(date -u +%Y%m%d-%H%M%S)
  mv -T "$data" "$old" || fail "cannot move $data away: follow docs/disaster-recovery.md instead"
  undo() { rm -rf "$data" "$data.db"; mv -T "$old" "$data"; echo "$data is as it was." >&2; }
  trap undo EXIT
  trap 'exit 1' INT TERM HUP
  install -d -o quorate -m 700 "$data"
  install -o quorate -m 600 "$backup" "$data.db"
  (cd / && runuser -u quorate -- "$(command -v quorate)" restore "$data.db" --config-file "$config" "$@")
  trap - EXIT
  rm "$data.db"
  rmdir "$old" 2>/dev/null || echo "The earlier data is in $old."
  ! has_systemd || enable_unit
  echo "If every machine has printed the same state digest, run: systemctl start --no-block quorate@$name"
  exit
fi
`;

const START = `if ! has_systemd; then
  echo "The files are installed, but systemd is not running. Unless the node runs, start this as the user quorate:"
  echo "  quorate serve --config-file $config --cluster-record $records/$name"
  exit
fi
unfinished() { fail "the installation of $name is not finished. Run this script again, even if the node starts later"; }
trap unfinished INT TERM
enable_unit
if ! systemctl is-active --quiet "quorate@$name"; then
  echo "Starting $name. It waits for NATS and the other members. To see its log, run: journalctl -fu quorate@$name"
  # A node that is still starting may have settings that were corrected since.
  systemctl restart "quorate@$name" || unfinished
fi
# From now on, a node that has lost its disk never creates a second, empty cluster.
if has_steps; then
  settings=$(step started)
  [ -z "$settings" ] || printf '%s\\n' "$settings" | put "$config"
else
  sed -i 's/^initial-cluster-state: new$/initial-cluster-state: existing/' "$config"
fi
echo "$name is ready. If $PWD is only a copy, delete it, because it holds secrets."
`;
