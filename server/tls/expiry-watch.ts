/** Follows the certificates that a server uses or is shown by NATS, and logs those that expire soon. */
import type { Logger } from '../../actors/shared/ports.js';
import { DAY_MS, durationText, MINUTE_MS } from '../../common/text/durations.js';
import type { ConnectionOptions } from '../../transport/nats/credentials/credentials.js';
import type { Expiry } from '../../transport/nats/dial/certificates.js';
import { ShownCertificates } from '../../transport/nats/shown-certificates.js';
import { every, realClock } from '../system/clock.js';
import { onReload } from '../system/reload.js';
import { CertificateFiles, type CertificateFlags } from './certificate-files.js';
import { endsSoon, mostPressing, timeLeft_ms } from './time-left.js';

const CHECK_MS = 2_000;
/** The time between two handshakes with each NATS server. After a warning, the operator wants to see a renewal soon. */
const HANDSHAKE_MS = { afterWarning: MINUTE_MS, otherwise: 10 * MINUTE_MS };

export interface WatchedCertificate extends Expiry {
  /** A flag without its dashes, or `nats-server`. */
  readonly source: string;
  /** The file, or the server's address. */
  readonly location: string;
}

export class ExpiryWatch {
  readonly #files: CertificateFiles;
  readonly #shown: ShownCertificates;
  #inFiles: readonly WatchedCertificate[] = [];
  /** Undefined at the start, when the process's own dials have just had handshakes. */
  #handshakes_ms: number | undefined;
  /** When each warning was last logged. */
  #logged_ms: ReadonlyMap<string, number> = new Map();

  constructor(
    flags: CertificateFlags,
    access: ConnectionOptions,
    private readonly logger: Logger,
  ) {
    this.#files = new CertificateFiles(flags);
    this.#shown = new ShownCertificates(access);
  }

  get certificates(): readonly WatchedCertificate[] {
    const shown = [...this.#shown.current].flatMap(([location, expiries]) => {
      const expiry = mostPressing(expiries);
      return expiry === undefined ? [] : [{ source: 'nats-server', location, ...expiry }];
    });
    return [...this.#inFiles, ...shown];
  }

  /** Checks now, and then for as long as the process runs. SIGHUP makes it check the NATS servers again. */
  follow(): this {
    void this.#check().then(() => every(CHECK_MS, () => this.#check()));
    onReload(() => (this.#handshakes_ms = -Infinity));
    return this;
  }

  async #check(): Promise<void> {
    const inFiles = await this.#files.read();
    this.#inFiles = inFiles.map(({ flag, file, ...expiry }) => ({ source: flag, location: file, ...expiry }));
    if (this.#areHandshakesDue()) {
      const which = this.#handshakes_ms === undefined ? 'unseen' : 'all';
      this.#handshakes_ms = realClock.now_ms();
      await this.#shown.refresh(which);
    }
    this.#logWarnings();
  }

  /** Never while no server has used TLS. */
  #areHandshakesDue(): boolean {
    const shown = [...this.#shown.current.values()].flat();
    const pause_ms = HANDSHAKE_MS[shown.some(endsSoon) ? 'afterWarning' : 'otherwise'];
    return shown.length > 0 && realClock.now_ms() - (this.#handshakes_ms ?? -Infinity) >= pause_ms;
  }

  /** Warns once a day for each certificate, and again when it has expired. */
  #logWarnings(): void {
    const now_ms = realClock.now_ms();
    const logged_ms = new Map<string, number>();
    for (const certificate of this.certificates.filter(endsSoon)) {
      const key = JSON.stringify([certificate, timeLeft_ms(certificate) < 0]);
      const last_ms = this.#logged_ms.get(key) ?? -Infinity;
      const isDue = now_ms - last_ms >= DAY_MS;
      if (isDue) logWarning(certificate, this.logger);
      logged_ms.set(key, isDue ? now_ms : last_ms);
    }
    this.#logged_ms = logged_ms;
  }
}

function logWarning(certificate: WatchedCertificate, logger: Logger): void {
  const { source, location, subject, end_ms } = certificate;
  const left_ms = timeLeft_ms(certificate);
  const advice = source === 'nats-server' ? 'renew it, and reload that NATS server' : `renew the file of --${source}`;
  const fields = { source, location, subject, expires: new Date(end_ms).toISOString(), do: advice };
  if (left_ms < 0) logger.error('a certificate has expired', { code: 'certificate-expired', ...fields });
  else logger.warn(`a certificate expires in ${durationText(left_ms)}`, { code: 'certificate-expiring', ...fields });
}
