/** Runs the archive's disk work one operation at a time, so a hung disk holds only one of the process's threads. */
import type { Clock } from '../../../common/base/clock.js';
import type { Disk } from '../../../store/engine/ports.js';
import type { ArchiveDisk } from '../../shared/ports.js';

export class SerialDisk implements Disk {
  #last: Promise<unknown> = Promise.resolve();
  #begun_ms: number | null = null;
  #isClosed = false;

  constructor(
    private readonly disk: ArchiveDisk,
    private readonly clock: Clock,
  ) {}

  /** How long the current operation has taken. */
  get busy_ms(): number {
    return this.#begun_ms === null ? 0 : this.clock.now_ms() - this.#begun_ms;
  }

  run<T>(work: (disk: ArchiveDisk) => Promise<T>): Promise<T> {
    const result = this.#last.then(() => {
      if (this.#isClosed) throw new Error('the archive is closed');
      this.#begun_ms = this.clock.now_ms();
      return work(this.disk);
    });
    const ended = (): void => {
      this.#begun_ms = null;
    };
    this.#last = result.then(ended, ended);
    return result;
  }

  close(): void {
    this.#isClosed = true;
  }

  readonly read: Disk['read'] = (path) => this.run((disk) => disk.read(path));
  readonly readPart: Disk['readPart'] = (...part) => this.run((disk) => disk.readPart(...part));
  readonly size: Disk['size'] = (path) => this.run((disk) => disk.size(path));
  readonly list: Disk['list'] = (path) => this.run((disk) => disk.list(path));
  readonly open: Disk['open'] = (path) => this.run((disk) => disk.open(path));
  readonly makeDirectory: Disk['makeDirectory'] = (path) => this.run((disk) => disk.makeDirectory(path));
  readonly rename: Disk['rename'] = (from, to) => this.run((disk) => disk.rename(from, to));
  readonly remove: Disk['remove'] = (path) => this.run((disk) => disk.remove(path));
  readonly syncDirectory: Disk['syncDirectory'] = (path) => this.run((disk) => disk.syncDirectory(path));
}
