/** Reads `--auth-token jwt,…` as etcd does, and signs and verifies with its keys. [safety] No error shows a key. */
import { createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { Algorithm } from 'fast-jwt';
import type { Jwt, Logger } from '../../actors/shared/ports.js';
import { errorText } from '../errors/error-text.js';
import { ConfigError } from '../config/config.js';
import { bare, readDurationMs } from '../config/spellings.js';

const OPTIONS = ['sign-method', 'priv-key', 'pub-key', 'ttl'];
const METHOD = /^([HRPE]S(256|384|512)|EdDSA)$/;
/** About the longest duration of Go. */
const TTL_HOURS_MAX = 2_500_000;

type JwtOptions = ReadonlyMap<string, string>;

function refuse(text: string): never {
  throw new ConfigError(`--auth-token: ${text}`);
}

/** Undefined for `simple`. Throws ConfigError. */
export function openJwt(setting: string | undefined, logger: Pick<Logger, 'warn'>): Jwt | undefined {
  const [type, ...pairs] = bare(setting ?? 'simple').split(',');
  if (type !== 'simple' && type !== 'jwt') refuse('expected simple, or jwt,sign-method=METHOD,priv-key=FILE');
  const options = readOptions(pairs);
  const known = type === 'jwt' ? OPTIONS : [];
  // The name is not shown: it may be a part of a secret.
  const unknown = [...options.keys()].findIndex((name) => !known.includes(name));
  if (unknown >= 0) refuse(`option ${unknown + 1} is unknown: ${type} takes ${known.join(', ') || 'no options'}`);
  if (type === 'simple') return undefined;
  const method = options.get('sign-method') ?? '';
  if (!METHOD.test(method)) {
    refuse(`sign-method is ${JSON.stringify(method)}: expected EdDSA, or HS, RS, PS or ES with 256, 384 or 512`);
  }
  const ttl = options.get('ttl') || '5m';
  const ttl_ms = Math.floor(readDurationMs(ttl) ?? 0);
  if (ttl_ms < 1_000 || ttl_ms > TTL_HOURS_MAX * 3_600_000) {
    refuse(`ttl is ${JSON.stringify(ttl)}: expected a duration from 1s to ${TTL_HOURS_MAX}h, such as 10m`);
  }
  const keys = method.startsWith('HS') ? readSecret(options) : readKeyPair(options);
  if (keys.signing === undefined) logger.warn('--auth-token has no priv-key, so this member rejects logins');
  try {
    return { ttl_ms, ...withKeys(method as Algorithm, keys) };
  } catch (error) {
    return refuse(`the key cannot be used with sign-method=${method}: ${errorText(error)}`);
  }
}

function readOptions(pairs: readonly string[]): JwtOptions {
  const options = new Map<string, string>();
  for (const [name = '', value, ...rest] of pairs.map((pair) => pair.split('='))) {
    if (value === undefined || rest.length > 0) refuse(`option ${options.size + 1} must have the form NAME=VALUE`);
    if (options.has(name)) refuse(`${name} is set twice: remove one`);
    options.set(name, value);
  }
  return options;
}

interface Keys {
  readonly signing: string | Buffer | undefined;
  readonly verifying: string | Buffer;
}

/** The error leaves out the file's name, because users sometimes give the secret itself as the name. */
function readKey<Key>(options: JwtOptions, name: string, parse: (content: Buffer) => Key): Key | undefined {
  const file = options.get(name);
  try {
    return file ? parse(readFileSync(file)) : undefined;
  } catch (error) {
    const { code, syscall } = error as NodeJS.ErrnoException;
    return refuse(`${name} must name a file ${syscall ? 'that can be read' : 'with a PEM key of that type'} (${code})`);
  }
}

function readSecret(options: JwtOptions): Keys {
  const secret = readKey(options, 'priv-key', (content) => content);
  return secret?.length ? { signing: secret, verifying: secret } : refuse('priv-key must name a file with the secret');
}

function readKeyPair(options: JwtOptions): Keys {
  const secret = readKey(options, 'priv-key', createPrivateKey);
  const given = readKey(options, 'pub-key', createPublicKey);
  const pem = (key: KeyObject) => key.export({ type: key.type === 'private' ? 'pkcs8' : 'spki', format: 'pem' });
  const verifying = pem(secret ? createPublicKey(secret) : (given ?? refuse('priv-key, pub-key or both are required')));
  if (given && pem(given) !== verifying) refuse('pub-key does not match priv-key: use the two keys of one pair');
  return { signing: secret && pem(secret), verifying };
}

function withKeys(algorithm: Algorithm, { signing, verifying }: Keys): Pick<Jwt, 'sign' | 'verify'> {
  // Loaded only here: it would slow every start.
  const { createSigner, createVerifier } = createRequire(import.meta.url)('fast-jwt') as typeof import('fast-jwt');
  const sign = signing === undefined ? null : createSigner({ key: signing, algorithm, noTimestamp: true });
  const verify = createVerifier({ key: verifying, algorithms: [algorithm] });
  // Some unsuitable keys fail only when they are used.
  if (sign !== null) verify(sign({}));
  return {
    sign,
    verify: (token) => {
      try {
        return verify(token) as Record<string, unknown>;
      } catch {
        return null;
      }
    },
  };
}
