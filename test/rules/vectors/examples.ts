import { isDeepStrictEqual } from 'node:util';
import { jsonOf, parseJson } from '../../../src/base/exact-json.js';
import { BadValue } from '../../../src/base/values.js';
import { compileRule } from '../../../src/rules/compile.js';
import { RuleMistake } from '../../../src/rules/ports.js';
import { environmentOf, recordOf, resultOf } from '../records.js';

/* Finds and checks the examples in a page of EMQX's manual. */

export interface Outcome {
  readonly example: string;
  readonly verdict: 'passed' | 'passed with unescape()' | 'passed but for the last bit' | 'failed' | 'skipped';
  readonly detail: string;
}

const EXAMPLE = /^(\w+\(.*\)) (?:=|->) (.+)$/gm;
const OF_CLOCK_OR_CHANCE = /^(?:random|now_\w+|uuid_\w+|mongo_date|getenv)\(/;

export function checkFunctions(page: string): Outcome[] {
  return [...page.matchAll(EXAMPLE)]
    .filter(([example]) => !example.startsWith('FuncName'))
    .map(([example, call, expected]) => {
      if (OF_CLOCK_OR_CHANCE.test(call)) return { example, verdict: 'skipped', detail: '' };
      const literal = compare(example, call, expected);
      if (literal.verdict !== 'failed') return literal;
      // The manual says that SQL has no escapes, but some examples write \n for a line break.
      const isEqual = compare(example, unescaped(call), unescaped(expected)).verdict === 'passed';
      return isEqual ? { example, verdict: 'passed with unescape()', detail: '' } : literal;
    });
}

/** A statement passes if it compiles, and gives rows or a clean refusal for an empty object. The manual states no comparable results. */
export function checkStatements(page: string): Outcome[] {
  return [...page.matchAll(/```sql\s+((?:select|foreach)[^`]*)```/gi)].map(([, sql]) => {
    const example = sql.replace(/\s+/g, ' ').slice(0, 100);
    if (/<\w+>|\.\.\.\s*$/.test(sql)) return { example, verdict: 'skipped', detail: '' };
    try {
      compileRule(sql).run(recordOf('{}'), environmentOf());
    } catch (error) {
      if (error instanceof RuleMistake) return { example, verdict: 'failed', detail: error.message };
      if (!(error instanceof BadValue)) throw error;
    }
    return { example, verdict: 'passed', detail: '' };
  });
}

function unescaped(sql: string): string {
  return sql.replace(/'[^']*'/g, (text) => (/\\[nrt]/.test(text) ? `unescape(${text})` : text));
}

function compare(example: string, call: string, expectedText: string): Outcome {
  try {
    const actual = resultOf(call);
    const expected = /^\[?\{/.test(expectedText) ? parseJson(expectedText) : resultOf(expectedText);
    if (isDeepStrictEqual(actual, expected)) return { example, verdict: 'passed', detail: '' };
    const isClose = typeof actual === 'number' && typeof expected === 'number' && Math.abs(actual / expected - 1) <= Number.EPSILON;
    return { example, verdict: isClose ? 'passed but for the last bit' : 'failed', detail: `got ${jsonOf(actual)}` };
  } catch (error) {
    if (!(error instanceof BadValue || error instanceof RuleMistake)) throw error;
    return { example, verdict: 'failed', detail: error.message };
  }
}
