/**
 * The peer URLs that a node's server dials. NATS learns routes by itself, but that is not enough: once the server that
 * introduced two others is gone they do not find each other again, and NATS passes no message through a third.
 */
import { basename, dirname } from 'node:path';
import { hex16 } from '../../common/base/bytes.js';
import type { Member } from '../../common/raft-types.js';
import { FileDisk } from '../../store/engine/file-disk.js';
import { replaceFile } from '../../store/engine/replace-file.js';
import { readStoredJson } from './files.js';
import { isRoutable } from '../options/own-nats-options.js';
import type { Caller } from './route-login.js';

type UrlsByName = ReadonlyMap<string, readonly string[]>;

/** A node that has been silent for this long has missed three greetings. */
export const SILENT_MS = 6_000;
const CALLERS_MAX = 64;

/** The scheme of a peer URL makes no difference. */
const addressIn = (url: string): string => url.replace(/^\w+:\/\//, '').toLowerCase();
const overlap = (urls: readonly string[], others: readonly string[]): boolean =>
  urls.some((url) => others.map(addressIn).includes(addressIn(url)));

export class Routes {
  /** Peer URLs by node name: from the flags, from the last run, and from the nodes' own greetings. */
  readonly #known: Map<string, readonly string[]>;
  /** The other members, and whether they are current: a joining node first sees old lists that lack itself. */
  #members: { readonly others: readonly Member[]; readonly isCurrent: boolean } = { others: [], isCurrent: false };
  /** When a greeting last named each URL. */
  readonly #greeted_ms = new Map<string, number>();
  /** The nodes without a peer key that have dialled this node, by their URLs. */
  readonly #callers = new Map<string, Caller>();
  /** Addresses at which another cluster would accept a route. */
  readonly #avoided = new Set<string>();
  /** The text that was last written to the file. */
  #saved = '';
  #saving: Promise<void> | null = null;

  constructor(
    private readonly file: string,
    private readonly self: { readonly name: string; readonly urls: readonly string[] },
    initial: UrlsByName,
    private readonly firstMembers: readonly string[],
    private readonly mayDial: (url: string) => boolean = () => true,
  ) {
    this.#known = new Map(initial);
    const stored = readStoredJson(file);
    for (const [name, urls] of Object.entries(typeof stored === 'object' && stored !== null ? stored : {})) {
      if (Array.isArray(urls)) this.#known.set(name, [...(initial.get(name) ?? []), ...urls.map(String)]);
    }
  }

  /**
   * Notes the greeting of a node with the peer key. Its URLs replace the URLs known under its name, except URLs that
   * were in a recent greeting too: a member and its successor run side by side, and neither may lose its route.
   */
  heard(name: string, urls: readonly string[], now_ms: number): void {
    for (const [url, at_ms] of this.#greeted_ms) {
      if (now_ms - at_ms > SILENT_MS) this.#greeted_ms.delete(url);
    }
    for (const url of urls) {
      this.#greeted_ms.set(url, now_ms);
      this.#callers.delete(url);
      this.#avoided.delete(addressIn(url));
    }
    const kept = (this.#known.get(name) ?? []).filter((url) => this.#greeted_ms.has(url));
    this.#known.set(name, [...new Set([...kept, ...urls])]);
  }

  membersChanged(members: readonly Member[], self: Member['id']): void {
    const others = members.filter(({ id }) => id !== self);
    this.#members = { others, isCurrent: others.length < members.length };
  }

  /** Notes a node without a peer key that has dialled this node. It is dialled back once `admits` accepts it. */
  called(caller: Caller): void {
    if (this.#callers.size >= CALLERS_MAX) this.#callers.clear();
    this.#callers.set(caller.url, caller);
    this.#avoided.delete(addressIn(caller.url));
  }

  get callerIds(): readonly string[] {
    return [...this.#callers.values()].map(({ id }) => id);
  }

  /** Stops dialling these URLs until a node there calls, or greets with the peer key. Returns whether that is news. */
  avoid(urls: readonly string[]): boolean {
    const { size } = this.#avoided;
    for (const url of urls) this.#avoided.add(addressIn(url));
    return this.#avoided.size > size;
  }

  /** Whether this node knows no address of any other node. */
  get isEmpty(): boolean {
    return this.#listed().length === 0;
  }

  /** Whether one of these URLs is a known address of another node. */
  lists(urls: readonly string[]): boolean {
    return overlap(urls, this.#listed());
  }

  /**
   * Whether a node is at a member's address, has been announced, or is an initial member while the members are not
   * known. [safety] The name of a running member is not enough: other clusters use the same names.
   */
  admits(name: string, urls: readonly string[]): boolean {
    const { others, isCurrent } = this.#members;
    const isAnnounced = others.some((member) => member.unstarted === true && member.name === name);
    return isAnnounced || (isCurrent ? this.lists(urls) : this.firstMembers.includes(name));
  }

  /** Keeps the other nodes' URLs for the next start, when no member can be asked for them yet. */
  save(): Promise<void> {
    this.#saving ??= this.#writeChanges().finally(() => (this.#saving = null));
    return this.#saving;
  }

  /** Also writes the changes that arrive during the write. */
  async #writeChanges(): Promise<void> {
    const text = JSON.stringify(Object.fromEntries(this.#byName()), null, 2);
    if (text === this.#saved) return;
    await replaceFile(new FileDisk(dirname(this.file)), basename(this.file), text);
    this.#saved = text;
    await this.#writeChanges();
  }

  /** The URLs to dial. A node in `except` is dialled only if it has called for the peer key. */
  urls(except: readonly string[] = []): readonly string[] {
    const listed = [...this.#byName()].flatMap(([name, urls]) => (except.includes(name) ? [] : urls));
    const callers = [...this.#callers.values()].filter(({ name, url }) => this.admits(name, [url]));
    const urls = new Set([...listed, ...callers.map(({ url }) => url)]);
    return [...urls].filter((url) => !this.#avoided.has(addressIn(url)));
  }

  #listed(): readonly string[] {
    return [...this.#byName().values()].flat();
  }

  /** The URLs of the other nodes. Once the list of members is current, nodes that are not on it are left out. */
  #byName(): UrlsByName {
    const { others, isCurrent } = this.#members;
    const byName = new Map(isCurrent ? [] : this.#known);
    for (const { id, name, peer_urls = [] } of others) {
      const key = name || hex16(id);
      byName.set(key, [...(byName.get(key) ?? []), ...peer_urls, ...(this.#known.get(key) ?? [])]);
    }
    const isOther = (url: string): boolean => isRoutable(url) && this.mayDial(url) && !this.self.urls.includes(url);
    return new Map([...byName].map(([name, urls]) => [name, [...new Set(urls.filter(isOther))]]));
  }
}
