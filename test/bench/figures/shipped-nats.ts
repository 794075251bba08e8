/** Published figures are measured with the NATS server that a release ships. */
import { readFileSync } from 'node:fs';

const pinFile = new URL('../../../../deploy/nats-package/go.mod', import.meta.url);
const BUILD = 'go build -C deploy/nats-package -o ../../.cache/nats-server github.com/nats-io/nats-server/v2';

export const shippedNats = (): string | undefined => /nats-server\/v2 v(\S+)/.exec(readFileSync(pinFile, 'utf8'))?.[1];

/** Why figures that are measured with this version must not be recorded, or null. */
export function refusalOfNats(version: string): string | null {
  if (version === shippedNats()) return null;
  return `--write needs NATS ${shippedNats()}, which a release ships, but found ${version}. To build it, run: ${BUILD}`;
}
