/** Checks in the browser, after each change of the Cluster view, that its parts agree. */
import type { Page } from 'playwright-core';

/** What a reader sees. */
export interface Sample {
  readonly health: string;
  readonly verdict: string;
  readonly cards: readonly {
    readonly name: string;
    readonly role: string;
    readonly text: string;
    readonly active: readonly string[];
    /** Each lit arrow as "source target". */
    readonly lit: readonly string[];
  }[];
  /** The rows of Events, newest first, with their labels "ongoing" and "drill". */
  readonly rows: readonly string[];
}

const SAMPLER = `{
  const all = (root, selector) => [...root.querySelectorAll(selector)];
  const textOf = (element) => (element?.textContent ?? '').replace(/\\s+/g, ' ').trim();
  let last = '';
  window.samples = [];
  new MutationObserver(() => {
    const sample = {
      health: document.querySelector('.verdict')?.dataset.verdict,
      verdict: textOf(document.querySelector('.verdict-line b') ?? document.querySelector('.verdict-line')),
      cards: all(document, '.card[data-member]').map((card) => ({
        name: card.dataset.member,
        role: card.dataset.role,
        text: textOf(card.querySelector('.last-heard')).replace(/Last seen .* ago/, 'Last seen'),
        active: all(card, '[data-active="true"]').map((state) => state.dataset.state),
        lit: all(card, '.way.lit').map((way) => way.dataset.edge),
      })),
      rows: all(document, '.happenings > li .sentence').map(textOf),
    };
    if (JSON.stringify(sample) !== last) window.samples.push(sample);
    last = JSON.stringify(sample);
  }).observe(document, { subtree: true, childList: true, attributes: true, characterData: true });
}`;

/** Call it before the page is opened. The returned function gives all samples so far. */
export async function startSampler(page: Page): Promise<() => Promise<readonly Sample[]>> {
  await page.addInitScript(SAMPLER);
  const samples: Sample[] = [];
  return async () => {
    samples.push(...(await page.evaluate<Sample[]>('window.samples.splice(0)')));
    return samples;
  };
}

export const isCalm = ({ text }: Sample['cards'][number]): boolean =>
  /^(Has committed entry .*|Follows n\d(, up to date|, \d+ behind)?)$/.test(text);

export function* contradictionsIn({ health, verdict, cards, rows }: Sample): Generator<string> {
  const ongoing = rows.filter((row) => row.startsWith('ongoing'));
  if (health === 'healthy') {
    if (!cards.every(isCalm)) yield 'the banner is healthy above a card with trouble';
    if (ongoing.length > 0) yield 'the banner is healthy during an incident';
    const leaders = cards.filter(({ role }) => role === 'leader').map(({ name }) => name);
    const named = /leader (n\d)/.exec(verdict)?.[1];
    if (cards.length > 0 && named !== undefined && named !== leaders.join()) yield 'the banner names another leader';
  }
  for (const card of cards) {
    const { name, role, text, active, lit } = card;
    const says = (words: string): boolean => ongoing.some((row) => new RegExp(words).test(row));
    if (lit.length > 0 && !lit.some((edge) => active.includes(edge.split(' ')[1] ?? '')))
      yield `no lit arrow of ${name} leads to its state`;
    if (/^(leader|follower)$/.test(role) && active.length > 0 && !active.includes(`raft.${role}`))
      yield `the chart of ${name} has another role than its badge`;
    if (isCalm(card) && says(`${name} is (cut off|paused)`)) yield `${name} is calm, but away in Events`;
    if (isCalm(card) && says(`${name}( and n\\d|, n\\d and n\\d)?( lost contact[^.]*, and)? ha(s|ve) had no leader`))
      yield `${name} has a leader, but none in Events`;
    if (text.endsWith('in a drill') && !says(`${name} (is|was) ${text.replace(' in a drill', '').toLowerCase()}`))
      yield `the drill of ${name} is not ongoing in Events`;
    if (text.endsWith('in a drill') && health !== 'warning' && health !== 'down')
      yield `the banner does not warn of ${name}`;
    if (role === 'leader' && isCalm(card) && says(`The leader was ${name}`) && cards.filter(isCalm).length > 1)
      yield `${name} leads, but not in Events`;
  }
  if (rows.some((row) => /^(ongoing )?drill .*cause unknown/.test(row))) yield 'a drill has an unknown cause';
}
