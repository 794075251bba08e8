/** Writes overlap near the limits of a prefix and of leases. Some are applied, in their order, and the others fail. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WriteLimits } from '../../../../actors/requests/limits/write-limits.js';
import type { LimitValues } from '../../../../common/api/limit-rules.js';
import { userBy } from '../../../../common/api/principal.js';
import type { PutRequest } from '../../../../common/api/store-types.js';
import { fromText } from '../../../../common/base/bytes.js';
import type { CommandBody } from '../../../../common/operations/commands.js';
import { type Chance, createChance } from '../../../../test-kit/testing/simulated/random.js';
import type { PendingRequest, Request } from '../../../../transport/ports/client-api.js';
import { manualClock } from '../../../client/manual-clock.js';
import { only, replace } from '../../../model/replace.js';
import { compare, Driver, putRequest, remove, txn } from '../../../store/kv-steps.js';
import { memoryStore } from '../../../support/memory-store.js';
import { forSeeds } from '../../../support/seeds.js';
import { testInput, testPorts, testSettings } from '../../test-ports.js';
import { rulesFrom } from './limited-cluster.js';

/** With this many leases of others, each user gets only its share. */
const OTHER_LEASES = 10_000;
const SHARE = 156;

interface Write {
  readonly user: string;
  readonly request: Request;
  readonly operation: CommandBody;
  /** Those below the limited prefix, of all branches. */
  readonly limited: readonly PutRequest[];
  readonly leased: readonly PutRequest[];
}

let leases = 0n;

function drawWrite(chance: Chance): Write {
  const user = chance.pick(['alice', 'alice', 'bob']);
  const below = (): PutRequest => putRequest(`p/${chance.below(0, 7)}`, new Uint8Array(chance.pick([0, 50, 900])));
  const withLease = (): PutRequest => putRequest(`leased/${++leases}`, '', { lease: leases, ttl_ms: 60_000 });
  if (chance.happens(0.5)) {
    const [limited, leased] = chance.happens(0.6) ? [[below()], []] : [[], [withLease()]];
    const [put] = [...limited, ...leased] as [PutRequest];
    return { user, request: { op: 'kv.put', body: put }, operation: { type: 'put', put }, limited, leased };
  }
  const [ifTrue, ifFalse] = [below(), below()];
  const leased = Array.from({ length: chance.pick([0, 0, 39, 78]) }, withLease);
  const condition = compare('absent', 'version', chance.pick(['equal', 'greater']));
  const success = [ifTrue, ...leased].map((put) => ({ put }));
  const operation = txn([condition], success, [{ put: ifFalse }]);
  return { user, request: { op: 'kv.txn', body: operation.txn }, operation, limited: [ifTrue, ifFalse], leased };
}

async function runSeed(seed: number): Promise<void> {
  const chance = createChance(seed);
  const { keys, bytes }: LimitValues = seed % 2 === 0 ? { keys: 4, bytes: 1e9 } : { keys: 100, bytes: 9_000 };
  const rules = rulesFrom({ 'p/': { keys, bytes } });
  const store = await memoryStore();
  const driver = new Driver(store);
  const clock = manualClock();
  const assumed = { bytes: 0, puts: 0 };
  const kv = replace(store, {
    leases: replace(store.leases, {
      get size() {
        return OTHER_LEASES + store.leases.size;
      },
    }),
    memoryAfter: (unapplied) => store.memoryAfter((assumed.bytes = unapplied)),
    errorInCost: (operation, puts = 0) => store.errorInCost(operation, (assumed.puts = puts)),
  });
  const ports = { ...testPorts({ clock }), kv, limits: { rules, error: '' } };
  const context = testInput(ports, testSettings({ quota_bytes: 1_000_000 }));
  const writeLimits = new WriteLimits(context);
  const inFlight: (Write & { release(): void })[] = [];
  const admitted: Write[] = [];
  const size = () => store.prefixSizes(rules).of(fromText('p/'))[0] ?? assert.fail();
  const check = (by: WriteLimits, { user, request, operation }: Write) =>
    by.check(only<PendingRequest>({ request, principal: userBy('certificate', user) }), operation, 0);

  const offer = (write: Write): void => {
    const puts = [write, ...inFlight].flatMap(({ limited }) => limited);
    const overhead = store.prefixSizes(rules).put_overhead_bytes;
    const bytesOf = ({ limited }: Write): number =>
      Math.max(0, ...limited.map(({ key, value }) => overhead + key.length + value.length));
    const most_bytes = [write, ...inFlight].reduce((sum, each) => sum + bytesOf(each), size().bytes);
    const fitsPrefix = write.limited.length === 0 || (most_bytes <= bytes && size().keys + puts.length <= keys);
    const leasesIn = (writes: readonly Write[]) =>
      writes.flatMap((each) => (each.user === write.user ? each.leased : []));
    const held = leasesIn(admitted).filter(({ lease }) => store.leases.get(lease) !== undefined);
    const fitsShare = held.length + leasesIn([write, ...inFlight]).length <= SHARE;
    const verdict = check(writeLimits, write);
    if (verdict.error !== null) return assert.ok(!fitsPrefix || !fitsShare, `it fits, but ${verdict.error.message}`);
    assert.ok(fitsShare, 'a user gets only its share of the leases');
    assert.ok(most_bytes <= bytes, 'the writes fit, whichever branches run');
    admitted.push(write);
    inFlight.push({ ...write, release: verdict.release });
  };
  const finish = async (): Promise<void> => {
    const fails = chance.happens(0.4);
    const [write] = inFlight.splice(fails ? chance.below(0, inFlight.length) : 0, 1);
    if (write !== undefined && !fails) await driver.apply(write.operation);
    write?.release();
    assert.ok(size().keys <= keys && size().bytes <= bytes, 'a prefix keeps its limits');
  };
  const free = async (): Promise<void> => {
    // A deletion takes bytes too, and no limit refuses it.
    if (bytes === 1e9) await driver.apply(remove(`p/${chance.below(0, 7)}`));
    const ended = [...store.leases.all()].slice(0, chance.pick([0, 1, 39]));
    await driver.apply(...ended.map(({ id }): CommandBody => ({ type: 'lease.revoke', id, expired: false })));
  };

  for (let step = 0; step < 80; step++) {
    clock.stall(1_000);
    if (chance.happens(0.6)) offer(drawWrite(chance));
    else await (chance.happens(0.75) ? finish() : free());
  }
  while (inFlight.length > 0) await finish();
  const last = drawWrite(chance);
  const [used, fresh] = [writeLimits, new WriteLimits(context)].map((each) => (check(each, last), { ...assumed }));
  assert.deepEqual(used, fresh, 'no memory stays reserved');
}

test('no limit is exceeded, a write that fits is taken, and nothing stays reserved', () => forSeeds(12, runSeed));
