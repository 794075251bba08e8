/** A YAML file of the folder. A change keeps its comments and its other settings. */
import type { Document } from 'yaml';
import { flagOf, loadYaml, textOf } from '../../../server/config/config-file.js';
import { ConfigError } from '../../../server/config/config.js';
import type { Draft } from './draft.js';

export class YamlFile {
  constructor(
    private readonly draft: Draft,
    readonly path: string,
  ) {}

  get exists(): boolean {
    return this.draft.has(this.path);
  }

  /** The settings that have a value, by flag. */
  get flags(): Readonly<Record<string, string>> {
    const entries = Object.entries(this.#read().toJS() as object);
    return Object.fromEntries(
      entries.flatMap(([key, value]) => (textOf(value) ? [[flagOf(key), textOf(value)]] : [])),
    ) as Record<string, string>;
  }

  getIn(keys: readonly string[]): string | undefined {
    return textOf(this.#read().getIn(keys));
  }

  /** The file may spell the flag in another way. */
  set(flag: string, value: string): void {
    const keys = Object.keys(this.#read().toJS() as object);
    this.setIn([keys.find((key) => flagOf(key) === flag) ?? flag], value);
  }

  setIn(keys: readonly string[], value: string): void {
    if (this.getIn(keys) === value) return;
    const document = this.#read();
    document.setIn(keys, value);
    this.draft.write({ path: this.path, content: document.toString({ lineWidth: 0 }) });
  }

  #read(): Document {
    const { isMap, parseDocument } = loadYaml();
    const document = parseDocument(this.draft.text(this.path), { schema: 'failsafe', customTags: ['null'] });
    const [error] = document.errors;
    if (error === undefined && isMap(document.contents)) return document;
    // The parser's message quotes the file, which may hold a secret.
    const problem = error === undefined ? 'has no settings' : `has invalid YAML at line ${error.linePos?.[0].line}`;
    throw new ConfigError(`${this.draft.shown(this.path)} ${problem}: correct it`);
  }
}
