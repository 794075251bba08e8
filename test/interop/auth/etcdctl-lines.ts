/** A conversation of etcdctl about users and roles, from a cluster without any to auth being disabled again. */
const lines = (text: string, ...flags: readonly string[]): readonly (readonly string[])[] =>
  text
    .trim()
    .split(/\s*[\n;]\s*/)
    .map((line) => [...flags, ...line.split(' ')]);

export const etcdctlLines = [
  ...lines(`
    user list; role list; auth enable; --user=root:unused put a b
    user add root:root-secret; user add root:again; user add app:app-secret; user add none:none-secret
    user add certified --no-password; user get missing; user delete missing
    role add app; role add app; role add spare; role get missing; role delete missing
    role grant-permission app readwrite app/ --prefix; role grant-permission app read shared
    role grant-permission app write x z; role grant-permission spare read m --from-key
    role grant-permission missing read a; role revoke-permission app nothing
    user grant-role app app; user grant-role app spare; user grant-role app missing; user revoke-role none app
    role get app; role get spare; user get app; user get app --detail; user list; role list
    role get app -w json; user get app -w json; user list -w json
    user revoke-role app spare; role delete spare; auth enable
    get a; put a b; user list; --user=app:wrong get a; --user=missing:wrong get a; --user=certified:any get a
    --user=none:none-secret endpoint health`),
  ...lines(
    `put app/a 1; get app/ --prefix; get app/ --from-key; get shared; put shared 1; put y 1; put y 2 --prev-kv
    del app/a --prev-kv; del a z; lock app/lock true; lease grant 60; compaction 2
    user get app; user get root; role get app; user list; role add mine; user grant-role app root; auth disable`,
    '--user=app:app-secret',
  ),
  ...lines(
    `get a; role get root; user delete root; role delete root; user revoke-role root root; auth enable
    role revoke-permission app app/ --prefix; --user=app:app-secret get app/a; user delete app
    --user=app:app-secret get shared; auth disable; get a`,
    '--user=root:root-secret',
  ),
];
