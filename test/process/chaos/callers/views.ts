/** Views of the documents, at the center and at the replicas. They stay open for the whole run, through recoveries. */
import type { View } from '../../../../client/index.js';
import type { Deployment } from '../deployment.js';
import { insist } from '../patience.js';
import { DOCUMENTS, type RoundRecord } from '../record.js';
import type { Round } from '../round.js';
import { until } from '../../../support/until.js';
import { repeat } from './repeat.js';

export class Views {
  private constructor(private readonly views: ReadonlyMap<string, View<string>>) {}

  static async open(deployment: Deployment): Promise<Views> {
    const views = new Map<string, View<string>>();
    for (const place of deployment.places) {
      const client = await deployment.connectAt(place);
      views.set(`the view at ${place.name}`, await insist(() => place.library.openView(client, DOCUMENTS)));
    }
    return new Views(views);
  }

  async untilAllHave(key: string, value: string): Promise<void> {
    for (const [holder, view] of this.views) await until(`${holder} has ${key}`, () => view.get(key) === value);
  }

  /** Records what the views hold, twice a second until the round ends. */
  sampleRegularly(round: Round): Promise<void> {
    return repeat(round, 500, async () => this.sample(round.record));
  }

  sample(record: RoundRecord): void {
    for (const [holder, view] of this.views) {
      const kvs = [...view].map(([key, value]) => ({ key, value }));
      record.views.push({ holder, prefix: DOCUMENTS, revision: view.revision, kvs });
    }
  }
}
