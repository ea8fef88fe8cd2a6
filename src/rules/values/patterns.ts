import { RE2JS, RE2JSException } from 're2js';
import { BadValue } from '../../base/values.js';
import { type Budget, COST } from './budget.js';

const LENGTH_MAX = 1000;
const KEPT_MAX = 64;
const INSTRUCTIONS_MAX = 5000;
/** RE2 refuses more repetitions than this, also as a product of nested counts. */
const REPEATS_MAX = 1000;
/** No higher code point has an upper and a lower case. */
const CASED_MAX = 0x1ffff;
const INSTRUCTION_COST = 100;
const UNICODE_CLASS_COST = 200_000;
const FOLDED_LETTER_COST = 20;
const ONE_PASS_COST_MAX = 30_000;

/** The compiled regular expressions of one rule. */
export class Patterns {
  readonly #compiled = new Map<string, RE2JS>();
  readonly #constants = new Map<string, RE2JS>();

  /** Compiles an expression that stands in the text of the rule. Records do not pay for it. */
  prepare(source: string, budget: Budget): void {
    this.#constants.set(source, this.get(source, budget));
  }

  /** A computed expression costs the same whether it is cached or not, so that a record's fate does not depend on earlier records. */
  get(source: string, budget: Budget): RE2JS {
    const constant = this.#constants.get(source);
    if (constant !== undefined) return constant;
    if (source.length > LENGTH_MAX) throw new BadValue(`a regular expression has at most ${LENGTH_MAX} characters`);
    const cost = compilationCost(source);
    if (cost > budget.left) throw new BadValue('the regular expressions are too many or too complex');
    budget.spend(cost);
    const pattern = this.#compiled.get(source) ?? compile(cost > ONE_PASS_COST_MAX ? withoutLeadingAnchor(source) : source);
    if (this.#compiled.size === KEPT_MAX) this.#compiled.clear();
    this.#compiled.set(source, pattern);
    return pattern;
  }
}

/** Counted repetitions are written out, Unicode classes are copied, and a range that ignores case is walked letter by letter. */
function compilationCost(source: string): number {
  const counts = [...source.matchAll(/(\)?)\{(\d+),?(\d*)\}/g)].map(([, group, least, most]) => ({
    isOfGroup: group !== '',
    times: Math.min(Math.max(Number(least), Number(most), 1), REPEATS_MAX),
  }));
  const single = counts.reduce((sum, { times, isOfGroup }) => (isOfGroup ? sum : sum + times), source.length);
  const copies = counts.reduce((product, { times, isOfGroup }) => (isOfGroup ? Math.min(product * times, REPEATS_MAX) : product), 1);
  const classes = source.match(/\\p/gi)?.length ?? 0;
  const rangeEnds = /\(\?\w*i/.test(source) ? [...source.matchAll(/-(?=(\\x\{)|(.))/gsu)] : [];
  const letters = rangeEnds.reduce(
    (sum, [, escaped, last]) => sum + Math.min(escaped ? CASED_MAX : (last.codePointAt(0) ?? 0), CASED_MAX),
    0,
  );
  return (
    COST.setup + (single * copies + 4 * source.length) * INSTRUCTION_COST + classes * UNICODE_CLASS_COST + letters * FOLDED_LETTER_COST
  );
}

/** RE2 builds a faster matcher for an expression that begins with `^`, which takes cubic time. A test that always holds prevents it. */
function withoutLeadingAnchor(source: string): string {
  return /^(?![*+?{]).*(?:\^|\\A)/s.test(source) ? `(?:\\b|\\B)${source}` : source;
}

function compile(source: string): RE2JS {
  try {
    const pattern = RE2JS.compile(source);
    if (pattern.programSize() > INSTRUCTIONS_MAX) throw new BadValue('the regular expression is too complex');
    return pattern;
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error;
    throw new BadValue(`${error.message} (the syntax is RE2's, which has no backreferences and no lookaround)`);
  }
}
