/** Finds the rules of the prefixes that a range overlaps without lying inside them. */
import { hasStar, type LimitRule } from '../../common/api/limit-rules.js';
import { type Span, toName } from '../../common/api/ranges.js';
import { fromText } from '../../common/base/bytes.js';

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

export function wideRangeRules(rules: readonly LimitRule[]): (span: Span) => readonly LimitRule[] {
  const withStar: Pattern[] = [];
  const byBeginning = new Map<string, Pattern[]>();
  for (const rule of rules) {
    const text = toName(fromText(rule.pattern));
    const pattern = { rule, head: text.replace(/\*.*/s, ''), segments: text.split('/') };
    if (hasStar(rule)) withStar.push(pattern);
    for (let length = 0; !hasStar(rule) && length < text.length; length++) {
      const known = byBeginning.get(text.slice(0, length));
      if (known === undefined) byBeginning.set(text.slice(0, length), [pattern]);
      else known.push(pattern);
    }
  }
  return (span) => {
    const shared = sharedPrefix(span);
    return [...(byBeginning.get(shared) ?? []), ...withStar.filter((pattern) => continues(pattern, shared))]
      .filter(({ head }) => head < span.to && (head >= span.from || span.from.startsWith(head)))
      .map(({ rule }) => rule);
  };
}

/** Whether the pattern matches a longer prefix with this beginning. */
function continues({ segments }: Pattern, beginning: string): boolean {
  const given = beginning.split('/', segments.length + 1);
  if (given.length > segments.length || given[segments.length - 1] === segments.at(-1)) return false;
  return given.every(
    (name, at) =>
      segments[at] === '*' || (at < given.length - 1 ? segments[at] === name : segments[at]?.startsWith(name)),
  );
}
