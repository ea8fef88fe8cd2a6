import { RE2JS } from 're2js';
import { Unenforceable } from '../codec.js';
import { WorkMeter } from '../work-meter.js';

/** The size of all patterns of a schema, with their repetitions written out. */
const SIZE_MAX = 20_000;
const UNICODE_CLASS_SIZE = 20;
const TOKEN = /\\[pP]\{\w*\}?|\\.|\[(?:\\.|[^\]\\])*\]?|\{(\d+)(?:,(\d*))?\}|./gs;

/** ECMAScript's long names of the general categories. RE2 knows only the short ones. */
const CATEGORIES: ReadonlyMap<string, string> = new Map(
  Object.entries({
    Letter: 'L',
    Lowercase_Letter: 'Ll',
    Uppercase_Letter: 'Lu',
    Mark: 'M',
    Number: 'N',
    Decimal_Number: 'Nd',
    Punctuation: 'P',
    Symbol: 'S',
    Separator: 'Z',
  }),
);

export interface Pattern {
  test(text: string): boolean;
  /** Ajv tells patterns apart by it. */
  toString(): string;
}

/** The regular expressions of one schema. Matching takes linear time. */
export class Patterns {
  /** It is charged with the worst case of each match, which is far above the usual cost, so it is separate from the payload's meter. */
  readonly meter: WorkMeter = new WorkMeter();
  readonly #known = new Map<string, Pattern>();
  #size = 0;

  /** @throws Unenforceable. */
  of(source: string): Pattern {
    const pattern = this.#known.get(source) ?? this.#compile(source);
    this.#known.set(source, pattern);
    return pattern;
  }

  #compile(source: string): Pattern {
    this.#size += expandedSize(source);
    if (this.#size > SIZE_MAX) throw new Unenforceable(`the patterns expand to more than ${SIZE_MAX} elements`);
    let compiled: RE2JS;
    try {
      const short = source.replace(/(?<=\\[pP]\{)\w+/g, (name) => CATEGORIES.get(name) ?? name);
      compiled = RE2JS.compile(RE2JS.translateRegExp(short));
    } catch (cause) {
      new RegExp(source); // This throws for a pattern that is invalid in any engine.
      throw new Unenforceable(`RE2 does not support the pattern ${source}: ${(cause as Error).message}`, { cause });
    }
    const stepsPerUnit = compiled.programSize();
    return {
      test: (text) => {
        this.meter.spend(8 + text.length * stepsPerUnit);
        return compiled.matcher(text).find(); // `test` would keep up to 8 MB of states for each pattern.
      },
      toString: () => source,
    };
  }
}

/** Estimates the size of the program before it is built. */
function expandedSize(source: string): number {
  const groupStarts: number[] = [];
  let size = 0;
  let last = 0;
  for (const [token, least, most] of source.matchAll(TOKEN)) {
    if (size > SIZE_MAX) break;
    if (token === '(') groupStarts.push(size);
    if (least !== undefined) size += last * Math.min(SIZE_MAX, Number(most || least));
    else if (token === ')') last = size - (groupStarts.pop() ?? 0);
    else {
      last = 1;
      size += 1 + UNICODE_CLASS_SIZE * (token.match(/\\p/gi)?.length ?? 0);
    }
  }
  return size;
}
