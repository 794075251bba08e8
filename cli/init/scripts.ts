/** The two shell scripts that `quorate init` writes. Both overwrite nothing, and can be run again. */
import { directories } from './options.js';
import type { ClientLogin, Plan } from './plan.js';

export const UNIT = 'quorate@.service';
export const CONTEXT_FILE = 'context.yaml';

/** The argument of `sed` that marks the cluster as existing in a node's file. */
const SETTLE = `'s/^initial-cluster-state: new$/initial-cluster-state: existing/'`;

/** `keys` go to the configuration directory, beside the node's file. Their names, like a member's, need no quotes. */
export const installScript = (name: string, keys: readonly string[]): string => `#!/bin/sh
# Installs a node on this machine, and starts it with systemd. Run it as root. It overwrites nothing.
name=${name}
set -eu
cd -- "$(dirname -- "$0")"
PATH=$PATH:/usr/sbin:/sbin
files="${keys.join(' ')} $name.yaml"
config=${directories.config}/$name.yaml
fail() { echo "install.sh: $1" >&2; exit 1; }
has_systemd() { [ -d /run/systemd/system ]; }
is_installed() { [ -e "${directories.config}/$1" ]; }
is_same() { is_installed "$1" && [ "$(cat "./$1")" = "$(cat "${directories.config}/$1")" ]; }

[ "$(id -u)" = 0 ] || fail "run this as root"
! has_systemd || [ -x /usr/local/bin/quorate ] || fail "/usr/local/bin/quorate is missing: install Quorate first"
for file in $files; do
  [ -f "./$file" ] || fail "$file is missing in $PWD"
  if is_installed "$file" && ! is_same "$file"; then
    is_same peer.key ||
      fail "${directories.config}/$file already exists, with other content. If no node uses it, move it away"
    echo "Keeping ${directories.config}/$file, although the file in this folder differs."
  fi
done

id quorate >/dev/null 2>&1 ||
  useradd --system --user-group --home-dir ${directories.data} --shell /usr/sbin/nologin quorate
[ -d ${directories.config} ] || install -d -m 755 ${directories.config}
install -d -o quorate -m 700 "${directories.data}/$name" ${directories.backups}
for file in $files; do
  is_installed "$file" || install -o quorate -m 600 "./$file" ${directories.config}/
done

if ! has_systemd; then
  echo "The files are installed, but systemd is not running. Start this command as the user quorate:"
  echo "  quorate serve --config-file $config"
  echo "When it prints ready:, set initial-cluster-state to existing in that file."
  exit
fi
[ -e /etc/systemd/system/${UNIT} ] || install -m 644 ${UNIT} /etc/systemd/system/
systemctl daemon-reload
unfinished() { fail "the installation of $name is not finished. Run this script again, even if the node starts later"; }
trap unfinished INT TERM
echo "Starting $name. It waits for NATS and the other members. To see its log, run: journalctl -fu quorate@$name"
systemctl enable --quiet "quorate@$name"
# A node that is still starting may have settings that were corrected since.
systemctl is-active --quiet "quorate@$name" || systemctl restart "quorate@$name" || unfinished
# From now on, a node that has lost its disk never creates a second, empty cluster.
sed -i ${SETTLE} "$config"
echo "$name is ready. If $PWD is only a copy, delete it, because it holds secrets."
`;

export const setupScript = ({ context, admin, apps }: Plan): string => `#!/bin/sh
# Saves the context ${context} for quoratectl, adds the cluster's users, and enables authentication.
set -eu
cd -- "$(dirname -- "$0")"
umask 077
contexts=\${XDG_CONFIG_HOME:-$HOME/.config}/quorate/context
saved=$contexts/${context}.yaml
if [ -e "$saved" ] && [ "$(cat ${CONTEXT_FILE})" != "$(cat "$saved")" ]; then
  echo "setup.sh: another context named ${context} already exists. Rename or delete $saved" >&2
  exit 1
fi
mkdir -p "$contexts"
cp ${CONTEXT_FILE} "$saved"

# Variables would override the context, and could lead to another cluster.
for variable in $(env | sed -n 's/^\\(QUORATECTL_[A-Z_]*\\)=.*/\\1/p'); do unset "$variable"; done
ctl() { quoratectl --context ${context} --dial-timeout 20s --command-timeout 30s "$@"; }
has() { ctl "$1" get "$2" >/dev/null 2>&1; }

ctl endpoint health
# The cluster exists, so a node that is installed again from this folder must not create another.
for file in nodes/*/*.yaml; do
  [ -f "$file" ] || continue
  sed ${SETTLE} "$file" >"$file.new"
  mv "$file.new" "$file"
done

# Otherwise a second run would bring back the users and permissions that were removed since the first.
if ctl auth status | grep -q 'Status: true'; then
  echo "Authentication is already enabled, so the users are left as they are."
  exit
fi
${addUser({ ...admin, name: 'root' })}
${apps.map(addApp).join('')}ctl auth enable
`;

/** `echo` is built into the shell, so the password is on no command line. */
const addUser = ({ name, password }: ClientLogin): string =>
  `has user ${name} || echo ${password} | ctl user add ${name} --interactive=false`;

const addApp = (app: ClientLogin): string => `${addUser(app)}
has role ${app.name} || ctl role add ${app.name}
ctl role grant-permission ${app.name} readwrite /${app.name}/ --prefix
ctl user grant-role ${app.name} ${app.name}
`;
