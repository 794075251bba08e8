/** The settings of 06-configuration.ts. They are given their client, so that a test can give them one too. */
import { type Client, type Config, type ConfigOptions, openConfig } from '../client/index.js';

export interface Settings {
  readonly workers: number;
}

export const settingsKey = 'examples/configuration';

function validate(value: unknown): Settings {
  const { workers } = value as { readonly workers?: unknown };
  if (typeof workers !== 'number' || workers < 1)
    throw new Error(`workers is ${JSON.stringify(workers)}; it must be ≥ 1`);
  return { workers };
}

export const followSettings = (client: Client, options?: ConfigOptions<Settings>): Promise<Config<Settings>> =>
  openConfig(client, settingsKey, validate, options);
