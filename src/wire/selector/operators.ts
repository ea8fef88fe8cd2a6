import type { Operand } from './tokens.js';

/* The operators of selectors, in SQL's logic of three values: an operand that is null makes the result null. */

export type Operator = (left: Operand, right: Operand) => Operand;

export function isNumeric(operand: Operand): operand is number | bigint {
  return typeof operand === 'number' || typeof operand === 'bigint';
}

function isBytesOrText(operand: Operand): operand is string | Uint8Array {
  return typeof operand === 'string' || operand instanceof Uint8Array;
}

function toBytes(operand: string | Uint8Array): Uint8Array {
  return typeof operand === 'string' ? Buffer.from(operand) : operand;
}

/** @returns a negative number, zero or a positive number; NaN if the operands have no order. Text compares with bytes as UTF-8. */
function order(left: Operand, right: Operand): number {
  if (isNumeric(left) && isNumeric(right)) return left < right ? -1 : left > right ? 1 : left >= right ? 0 : Number.NaN;
  if (typeof left === 'string' && typeof right === 'string') return left === right ? 0 : left < right ? -1 : 1;
  return isBytesOrText(left) && isBytesOrText(right) ? Buffer.compare(toBytes(left), toBytes(right)) : Number.NaN;
}

/** Operands of different types are not equal, but all numbers are of one type. */
export function areEqual(left: Operand, right: Operand): boolean {
  return left === right || order(left, right) === 0;
}

function comparison(holds: (left: Operand, right: Operand) => boolean): Operator {
  return (left, right) => (left === null || right === null ? null : holds(left, right));
}

function arithmetic(compute: (left: number, right: number) => Operand): Operator {
  return (left, right) => (isNumeric(left) && isNumeric(right) ? compute(Number(left), Number(right)) : null);
}

export const COMPARISONS: Readonly<Record<string, Operator>> = {
  '=': comparison(areEqual),
  '<>': comparison((left, right) => !areEqual(left, right)),
  '<': comparison((left, right) => order(left, right) < 0),
  '<=': comparison((left, right) => order(left, right) <= 0),
  '>': comparison((left, right) => order(left, right) > 0),
  '>=': comparison((left, right) => order(left, right) >= 0),
};

export const ADDITIONS: Readonly<Record<string, Operator>> = {
  '+': arithmetic((left, right) => left + right),
  '-': arithmetic((left, right) => left - right),
};

export const MULTIPLICATIONS: Readonly<Record<string, Operator>> = {
  '*': arithmetic((left, right) => left * right),
  '/': arithmetic((left, right) => (right === 0 ? null : left / right)),
  '%': arithmetic((left, right) => (Number.isInteger(left) && Number.isInteger(right) && right !== 0 ? left % right : null)),
};

const DECIMAL = /^[+-]?(?:\d{1,40}(?:\.\d{0,40})?|\.\d{1,40})(?:[eE][+-]?\d{1,4})?$/;

/** Reads a text as a value of the other operand's type. A text that is no number is unknown beside a number. */
function convertedFor(other: Operand, operand: Operand): Operand {
  if (typeof operand !== 'string') return operand;
  if (typeof other === 'boolean') return operand.toLowerCase() === 'true';
  if (!isNumeric(other)) return operand;
  if (!DECIMAL.test(operand)) return null;
  return /^-?\d{16,}$/.test(operand) ? BigInt(operand) : Number(operand);
}

/** The comparisons of a dialect whose fields are all texts. */
export const TEXT_COMPARISONS: Readonly<Record<string, Operator>> = Object.fromEntries(
  Object.entries(COMPARISONS).map(([name, compare]): [string, Operator] => [
    name,
    (left, right) => compare(convertedFor(right, left), convertedFor(left, right)),
  ]),
);

/** Further predicates of such a dialect. */
export const TEXT_PREDICATES: ReadonlyMap<string, (text: string, part: string) => boolean> = new Map([
  ['CONTAINS', (text: string, part: string) => text.includes(part)],
  ['STARTSWITH', (text, part) => text.startsWith(part)],
  ['ENDSWITH', (text, part) => text.endsWith(part)],
]);
