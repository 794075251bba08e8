/**
 * The peer URLs that a node's server dials. NATS learns routes by itself, but that is not enough: once the server that
 * introduced two others is gone they do not find each other again, and NATS passes no message through a third.
 */
import { hex16 } from '../../machines/common/base/bytes.js';
import type { Member } from '../../machines/common/raft-types.js';
import { readJson, writePrivate } from './files.js';
import { isRoutable } from './options.js';

type UrlsByName = ReadonlyMap<string, readonly string[]>;

/** A node has missed three greetings. */
export const SILENT_MS = 6_000;

export class Routes {
  /** What the flags, the last run and the other nodes themselves have said. */
  readonly #known: Map<string, readonly string[]>;
  /** The other members, and whether they are current: a node that joins first sees lists that do not have it. */
  #members: { readonly others: readonly Member[]; readonly isCurrent: boolean } = { others: [], isCurrent: false };
  readonly #told_ms = new Map<string, number>();
  #saved = '';

  constructor(
    private readonly file: string,
    private readonly self: { readonly name: string; readonly urls: readonly string[] },
    initial: UrlsByName,
  ) {
    this.#known = new Map(initial);
    const stored = readJson(file);
    for (const [name, urls] of Object.entries(typeof stored === 'object' && stored !== null ? stored : {})) {
      if (Array.isArray(urls)) this.#known.set(name, [...(initial.get(name) ?? []), ...urls.map(String)]);
    }
  }

  /**
   * A node has told its own URLs. They replace what was known under its name, unless that was told lately too: a member
   * and its successor run side by side, and neither may lose its route.
   */
  heard(name: string, urls: readonly string[], now_ms: number): void {
    for (const [url, at_ms] of this.#told_ms) if (now_ms - at_ms > SILENT_MS) this.#told_ms.delete(url);
    for (const url of urls) this.#told_ms.set(url, now_ms);
    const kept = (this.#known.get(name) ?? []).filter((url) => this.#told_ms.has(url));
    this.#known.set(name, [...new Set([...kept, ...urls])]);
  }

  membersChanged(members: readonly Member[], self: Member['id']): void {
    const others = members.filter(({ id }) => id !== self);
    this.#members = { others, isCurrent: others.length < members.length };
  }

  /** Whether this node is the only member of its cluster. */
  get isAlone(): boolean {
    return this.#members.isCurrent && this.#members.others.length === 0;
  }

  /** Whether a node is a member, has been announced, or is listed in the flags while the members are not known. */
  admits(name: string, urls: readonly string[], initial: readonly string[]): boolean {
    const { others, isCurrent } = this.#members;
    const isListed = (member: Member): boolean =>
      member.name === name || (member.peer_urls ?? []).some((url) => urls.includes(url));
    return others.some(isListed) || (!isCurrent && initial.includes(name));
  }

  /** The URLs to dial. They are kept for the next start, when no member can be asked for them yet. */
  urls(): readonly string[] {
    const byName = this.#byName();
    const text = `${JSON.stringify(Object.fromEntries(byName), null, 2)}\n`;
    if (text !== this.#saved) writePrivate(this.file, text, this.#members.isCurrent);
    this.#saved = text;
    return [...byName.values()].flat();
  }

  #byName(): UrlsByName {
    const { others, isCurrent } = this.#members;
    const byName = new Map(isCurrent ? [] : this.#known);
    for (const { id, name, peer_urls = [] } of others) {
      const key = name || hex16(id);
      byName.set(key, [...(byName.get(key) ?? []), ...peer_urls, ...(this.#known.get(key) ?? [])]);
    }
    const isOther = (url: string): boolean => isRoutable(url) && !this.self.urls.includes(url);
    return new Map([...byName].map(([name, urls]) => [name, [...new Set(urls.filter(isOther))]]));
  }
}
