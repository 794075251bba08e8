/** The two shell scripts that `quorate init` writes. Both overwrite nothing, and can be run again. */
import { directories } from './options.js';
import type { ClientLogin, Plan } from './plan.js';

export const UNIT = 'quorate@.service';
export const CONTEXT_FILE = 'context.yaml';

/** `files` go to the configuration directory. Their names, like a member's, need no quotes. */
export const installScript = (name: string, files: readonly string[]): string => `#!/bin/sh
# Installs the node ${name} on this machine, and starts it with systemd. Run it as root. It overwrites nothing.
set -eu
cd -- "$(dirname -- "$0")"
PATH=$PATH:/usr/sbin:/sbin
files="${files.join(' ')}"
config=${directories.config}/${name}.yaml
fail() { echo "install.sh: $1" >&2; exit 1; }
has_systemd() { [ -d /run/systemd/system ]; }
# The last step changes this line.
settled() { sed 's/^initial-cluster-state: new$/initial-cluster-state: existing/' "$@"; }

[ "$(id -u)" = 0 ] || fail "run this as root"
! has_systemd || [ -x /usr/local/bin/quorate ] || fail "/usr/local/bin/quorate is missing: install Quorate first"
for file in $files; do
  [ -f "./$file" ] || fail "$file is missing in $PWD"
  target=${directories.config}/$file
  [ ! -e "$target" ] || [ "$(settled "./$file")" = "$(settled "$target")" ] ||
    fail "$target already exists, with other content. If no node uses it, move it away"
done

id quorate >/dev/null 2>&1 ||
  useradd --system --user-group --home-dir ${directories.data} --shell /usr/sbin/nologin quorate
[ -d ${directories.config} ] || install -d -m 755 ${directories.config}
install -d -o quorate -m 700 ${directories.data}/${name} ${directories.backups}
for file in $files; do
  [ -e "${directories.config}/$file" ] || install -o quorate -m 600 "./$file" ${directories.config}/
done

if ! has_systemd; then
  echo "The files are installed, but systemd is not running. Start this command as the user quorate:"
  echo "  quorate serve --config-file $config"
  echo "When it prints ready:, set initial-cluster-state to existing in that file."
  exit
fi
[ -e /etc/systemd/system/${UNIT} ] || install -m 644 ${UNIT} /etc/systemd/system/
systemctl daemon-reload
echo "Starting ${name}. It waits for NATS and the other members. To see its log, run: journalctl -fu quorate@${name}"
systemctl enable --quiet --now quorate@${name}
# From now on, a node that has lost its disk never creates a second, empty cluster.
settled -i $config
echo "${name} is ready."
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
