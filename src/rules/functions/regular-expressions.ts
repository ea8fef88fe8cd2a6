import type { Matcher, RE2JS } from 're2js';
import { type Budget, COST } from '../values/budget.js';
import { asText } from '../values/conversions.js';
import { type FunctionTable, type Parameter, SCANNED_TEXT, TEXT, takes } from './signature.js';

/** In a replacement, `&` is the match, `\1` or `\g{1}` is a group, and a backslash makes another character literal. */
const REFERENCE = /&|\\g\{(\d+)\}|\\g?(\d+)|\\(.)/gs;

const PATTERN: Parameter<RE2JS> = {
  read: (value, evaluation) => evaluation.patterns.get(TEXT.read(value, evaluation), evaluation),
  check: (value, budget, patterns) => patterns.prepare(asText(value), budget),
};

export const REGULAR_EXPRESSION_FUNCTIONS: FunctionTable = {
  regex_match: takes([TEXT, PATTERN], ([text, pattern], budget) => findNext(pattern.matcher(text), text.length, budget)),
  regex_extract: takes([TEXT, PATTERN], ([text, pattern], budget) => {
    const matcher = pattern.matcher(text);
    if (!findNext(matcher, text.length, budget)) return [];
    return Array.from({ length: matcher.groupCount() }, (_, index) => groupOf(matcher, index + 1, budget));
  }),
  regex_replace: takes([TEXT, PATTERN, SCANNED_TEXT], ([text, pattern, replacement], budget) => {
    const matcher = pattern.matcher(text);
    const expand = (_: string, braced?: string, plain?: string, literal?: string): string =>
      literal ?? groupOf(matcher, Number(braced ?? plain ?? 0), budget);
    let result = '';
    let copied = 0;
    while (findNext(matcher, text.length - copied, budget)) {
      budget.spend(replacement.length * COST.character);
      result += text.slice(copied, matcher.start()) + replacement.replace(REFERENCE, expand);
      copied = matcher.end();
    }
    return result + text.slice(copied);
  }),
};

/** Each search pays for its worst case: every instruction runs on all remaining text, even if the match is short. */
function findNext(matcher: Matcher, remaining: number, budget: Budget): boolean {
  budget.spend(COST.conversion + (remaining + 1) * matcher.programSize() * (2 + (matcher.groupCount() >> 1)));
  return matcher.find();
}

function groupOf(matcher: Matcher, group: number, budget: Budget): string {
  const text = group <= matcher.groupCount() ? (matcher.group(group) ?? '') : '';
  budget.spend(COST.item + text.length);
  return text;
}
