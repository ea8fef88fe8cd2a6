import { type Fields, isFields, type Value } from '../../base/values.js';
import type { Evaluation } from '../evaluation.js';
import { type Budget, COST } from '../values/budget.js';
import { asBytes, asInteger, asNumber, asText, mismatch } from '../values/conversions.js';
import type { Integer, Numeric } from '../values/numbers.js';
import type { Patterns } from '../values/patterns.js';

/* How a function declares its parameters. Reading an argument checks its type and pays for one pass over it. */

export interface Parameter<T> {
  read(value: Value, evaluation: Evaluation): T;
  /** Checks a literal argument when the rule is compiled. @throws BadValue. */
  check?(value: Value, budget: Budget, patterns: Patterns): void;
  /** The argument if a call leaves it out. Only the last parameters can have one. */
  readonly fallback?: Value;
}

export interface Signature {
  readonly parameters: readonly Parameter<unknown>[];
  readonly countMin: number;
  readonly countMax: number;
  apply(values: readonly Value[], evaluation: Evaluation): Value;
}

/** A function with several signatures is chosen by the number of its arguments. */
export type FunctionTable = Readonly<Record<string, Signature | Signature[]>>;

type Arguments<P> = { -readonly [Place in keyof P]: P[Place] extends Parameter<infer T> ? T : never };

export function takes<const P extends readonly Parameter<unknown>[]>(
  parameters: P,
  body: (values: Arguments<P>, evaluation: Evaluation) => Value,
): Signature {
  return {
    parameters,
    countMin: parameters.filter(({ fallback }) => fallback === undefined).length,
    countMax: parameters.length,
    apply(values, evaluation) {
      const typed = parameters.map(({ read, fallback }, place) => read(place < values.length ? values[place] : fallback, evaluation));
      return body(typed as Arguments<P>, evaluation);
    },
  };
}

export function takesAtLeast(countMin: number, apply: Signature['apply']): Signature {
  return { parameters: [], countMin, countMax: Number.POSITIVE_INFINITY, apply };
}

export function parameter<T>(convert: (value: Value, budget: Budget) => T): Parameter<T> {
  const read = (value: Value, budget: Budget): T => {
    budget.spendOn(value);
    return convert(value, budget);
  };
  return { read, check: read };
}

export function optional<T>(required: Parameter<T>, fallback: Value): Parameter<T> {
  return { ...required, fallback };
}

export function oneOf<const T extends string>(...words: T[]): Parameter<T> {
  return parameter((value) => words.find((word) => word === value) ?? mismatch(words.map((word) => `'${word}'`).join(' or '), value));
}

export function between(least: number, most: number): Parameter<number> {
  return parameter((value) => {
    const integer = asInteger(value);
    return integer >= least && integer <= most ? Number(integer) : mismatch(`an integer from ${least} to ${most}`, value);
  });
}

export const ANY: Parameter<Value> = { read: (value) => value };
export const NUMBER: Parameter<Numeric> = parameter(asNumber);
export const INTEGER: Parameter<Integer> = parameter(asInteger);
export const COUNT: Parameter<number> = between(0, 2 ** 32);
export const POSITION: Parameter<number> = between(1, 2 ** 32);
export const BYTES: Parameter<Buffer> = parameter(asBytes);
export const TEXT: Parameter<string> = parameter(asText);

/** Text that the function takes apart, which costs more than copying it. */
export const SCANNED_TEXT: Parameter<string> = parameter((value, budget) => {
  const text = asText(value);
  budget.spend(text.length * COST.character);
  return text;
});

/** Arrays and maps are free to pass, since most functions read only one item. The others pay for themselves. */
export const ARRAY: Parameter<readonly Value[]> = {
  read(value, evaluation) {
    const items = evaluation.structureOf(value);
    return Array.isArray(items) ? items : mismatch('an array', items);
  },
};

export const MAP: Parameter<Fields> = {
  read(value, evaluation) {
    const fields = evaluation.structureOf(value);
    return isFields(fields) ? fields : mismatch('a map', fields);
  },
};
