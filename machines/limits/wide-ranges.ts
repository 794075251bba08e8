/**
 * Finds the rules that a range of keys is too *wide* for: it has keys below the rule's prefix, but other keys too. All
 * texts here have one character for each byte.
 */
import { hasStar, type LimitRule, type LimitRules } from '../../common/api/limit-rules.js';
import { fromName, type Span, toName } from '../../common/api/ranges.js';
import { fromText } from '../../common/base/bytes.js';

//   the rule          a read of all keys below    is counted for the directory
//   /app/             /                           /
//   /teams/*/jobs/    /teams/                     /teams/
//   /teams/*/jobs/    /teams/red/                 /teams/red/, which names a team
//   /teams/*/jobs/    /teams/red/jobs/old/        none, because the range is not too wide
export interface Overlap {
  readonly rule: LimitRule;
  /** The common prefix of the range's keys. It ends with a slash, or within the name that a `*` matches. */
  readonly directory: string;
  /** The directory extends into the rule's first `*`. */
  readonly namesTeam: boolean;
}

interface Pattern {
  readonly rule: LimitRule;
  /** The part before the first `*`. */
  readonly head: string;
  /** The parts between slashes. */
  readonly segments: readonly string[];
}

export class WideRanges {
  readonly #withStar: Pattern[] = [];
  /** The other patterns by each of their beginnings: `/a/` stands under the empty text, `/` and `/a`. */
  readonly #byBeginning = new Map<string, Pattern[]>();

  constructor(private readonly rules: LimitRules) {
    for (const rule of rules.prefixes.filter(limitsLoad)) this.#add(rule);
  }

  overlapsOf(span: Span): Overlap[] {
    const shared = sharedPrefix(span);
    const general = this.#withStar.filter((each) => continues(each, shared) && !isReplaced(this.rules, each, shared));
    return [...(this.#byBeginning.get(shared) ?? []), ...general]
      .filter(({ head }) => hasKeysBelow(span, head))
      .map((pattern) => overlapOf(pattern, shared));
  }

  #add(rule: LimitRule): void {
    const text = toName(fromText(rule.pattern));
    const pattern = { rule, head: text.replace(/\*.*/s, ''), segments: text.split('/') };
    if (hasStar(rule)) {
      this.#withStar.push(pattern);
      return;
    }
    for (let length = 0; length < text.length; length++) {
      this.#byBeginning.getOrInsert(text.slice(0, length), []).push(pattern);
    }
  }
}

/** The longest prefix of all keys in the span. For the span from `/a/` to `/a0`, that is `/a/`. */
export function sharedPrefix({ from, to }: Span): string {
  let length = 0;
  while (length < from.length && from[length] === to[length]) length++;
  const isPrefixEnd = length === to.length - 1 && from.charCodeAt(length) + 1 === to.charCodeAt(length);
  return from.slice(0, isPrefixEnd ? length + 1 : length);
}

const limitsLoad = ({ values }: LimitRule): boolean =>
  Object.keys(values).some((name) => name !== 'bytes' && name !== 'keys');

const hasKeysBelow = ({ from, to }: Span, prefix: string): boolean =>
  prefix < to && (prefix >= from || from.startsWith(prefix));

// Whether the pattern matches a longer prefix with this beginning. `/teams/*/jobs/` continues `/te` and `/teams/red/j`,
// but neither `/teams/red/logs` nor `/teams/red/jobs/`.
function continues({ segments }: Pattern, beginning: string): boolean {
  const given = beginning.split('/', segments.length + 1);
  if (given.length > segments.length || given[segments.length - 1] === segments.at(-1)) return false;
  return given.every((name, at) => {
    const isWhole = at < given.length - 1;
    return segments[at] === '*' || (isWhole ? segments[at] === name : segments[at]?.startsWith(name));
  });
}

// Whether the pattern matches only one prefix with this beginning, and that prefix has a rule of its own. Below
// `/teams/red/`, a rule for `/teams/red/jobs/` replaces the rule for `/teams/*/jobs/`.
function isReplaced(rules: LimitRules, { rule, segments }: Pattern, beginning: string): boolean {
  const names = beginning.split('/').slice(0, -1);
  if (segments.lastIndexOf('*') >= names.length) return false;
  const prefix = segments.map((segment, at) => names[at] ?? segment).join('/');
  return !rules.ofKey(fromName(prefix)).some((match) => match.rule === rule);
}

function overlapOf({ rule, head, segments }: Pattern, shared: string): Overlap {
  const endsInStar = segments[shared.split('/').length - 1] === '*';
  const directory = endsInStar ? shared : shared.slice(0, shared.lastIndexOf('/') + 1);
  return { rule, directory, namesTeam: directory.length > head.length };
}
