/** Finds the rules of the prefixes that a range overlaps without lying inside them. Texts have a character a byte. */
import { hasStar, type LimitRule, type LimitRules } from '../../common/api/limit-rules.js';
import { fromName, type Span, toName } from '../../common/api/ranges.js';
import { fromText } from '../../common/base/bytes.js';

export interface Overlap {
  readonly rule: LimitRule;
  /** All keys of the range begin with it. It ends with a slash, or within the name that a `*` stands for. */
  readonly directory: string;
  /** The directory reaches into the rule's first `*`, as `/teams/red/` does for the jobs of each team. */
  readonly namesTeam: boolean;
}

interface Pattern {
  readonly rule: LimitRule;
  /** The part before the first `*`. */
  readonly head: string;
  readonly segments: readonly string[];
}

/** The longest prefix of all keys in the span. */
export function sharedPrefix({ from, to }: Span): string {
  let length = 0;
  while (length < from.length && from[length] === to[length]) length++;
  const isPrefixEnd = length === to.length - 1 && from.charCodeAt(length) + 1 === to.charCodeAt(length);
  return from.slice(0, isPrefixEnd ? length + 1 : length);
}

/** `wanted` are those of the rules that it is to find. */
export function overlapFinder(rules: LimitRules, wanted: readonly LimitRule[]): (span: Span) => readonly Overlap[] {
  const withStar: Pattern[] = [];
  const byBeginning = new Map<string, Pattern[]>();
  for (const rule of wanted) {
    const text = toName(fromText(rule.pattern));
    const pattern = { rule, head: text.replace(/\*.*/s, ''), segments: text.split('/') };
    if (hasStar(rule)) {
      withStar.push(pattern);
      continue;
    }
    for (let length = 0; length < text.length; length++) {
      const known = byBeginning.get(text.slice(0, length));
      if (known === undefined) byBeginning.set(text.slice(0, length), [pattern]);
      else known.push(pattern);
    }
  }
  return (span) => {
    const shared = sharedPrefix(span);
    const general = withStar.filter((pattern) => continues(pattern, shared) && !isReplaced(rules, pattern, shared));
    return [...(byBeginning.get(shared) ?? []), ...general]
      .filter(({ head }) => head < span.to && (head >= span.from || span.from.startsWith(head)))
      .map((pattern) => overlapOf(pattern, shared));
  };
}

/** Whether the pattern matches a longer prefix with this beginning. */
function continues({ segments }: Pattern, beginning: string): boolean {
  const given = beginning.split('/', segments.length + 1);
  if (given.length > segments.length || given[segments.length - 1] === segments.at(-1)) return false;
  return given.every((name, at) => {
    const isWhole = at < given.length - 1;
    return segments[at] === '*' || (isWhole ? segments[at] === name : segments[at]?.startsWith(name));
  });
}

/** Whether the pattern matches only one prefix with this beginning, and that prefix has a rule of its own. */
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
