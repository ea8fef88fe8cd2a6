import { matchesFilter } from '../../base/filter-match.js';
import { BadValue, isFields, ownField, type Value } from '../../base/values.js';
import type { Operator } from '../syntax/tree.js';
import { type Budget, COST } from './budget.js';
import { asBytes, asInteger, asNumber, asText, describe, isAbsent, isTextual, mismatch, printed } from './conversions.js';
import { add, compareNumbers, divide, isNumeric, multiply, parseNumber, quotient, remainder, subtract } from './numbers.js';

/** The caller has paid for the top level of both operands. */
export type Operation = (left: Value, right: Value, budget: Budget) => Value;

export const OPERATIONS: Readonly<Record<Operator, Operation>> = {
  '=': isEqual,
  '!=': (left, right, budget) => !isEqual(left, right, budget),
  '<>': (left, right, budget) => !isEqual(left, right, budget),
  '<': (left, right, budget) => order(left, right, budget) < 0,
  '<=': (left, right, budget) => order(left, right, budget) <= 0,
  '>': (left, right, budget) => order(left, right, budget) > 0,
  '>=': (left, right, budget) => order(left, right, budget) >= 0,
  '=~': (left, right) => !isAbsent(left) && matchesFilter(asText(right), asText(left)),
  in: isAmong,
  '+': (left, right, budget) => (isTextual(left) || isTextual(right) ? join(left, right, budget) : add(asNumber(left), asNumber(right))),
  '-': (left, right) => subtract(asNumber(left), asNumber(right)),
  '*': (left, right) => multiply(asNumber(left), asNumber(right)),
  '/': (left, right) => divide(asNumber(left), asNumber(right)),
  div: (left, right) => quotient(asInteger(left), asInteger(right)),
  mod: (left, right) => remainder(asInteger(left), asInteger(right)),
};

export function join(left: Value, right: Value, budget: Budget): Value {
  if (left instanceof Uint8Array || right instanceof Uint8Array) return Buffer.concat([asBytes(left), asBytes(right)]);
  return printed(left, budget) + printed(right, budget);
}

/** A string equals the number or boolean that it spells. */
export function isEqual(left: Value, right: Value, budget: Budget): boolean {
  return isSame(readLike(left, right, budget), readLike(right, left, budget), budget);
}

/** Compares by content, and converts nothing. */
export function isSame(left: Value, right: Value, budget: Budget): boolean {
  if (typeof left === 'object' && typeof right === 'object') {
    // This also limits the depth of the comparison.
    budget.weigh(left);
    budget.weigh(right);
  }
  return hasSameContent(left, right, budget);
}

function hasSameContent(left: Value, right: Value, budget: Budget): boolean {
  budget.spendOn(left);
  budget.spendOn(right);
  if (typeof left === typeof right && typeof left !== 'object') return left === right;
  if (isNumeric(left) && isNumeric(right)) return compareNumbers(left, right) === 0;
  if (isTextual(left) && isTextual(right)) return order(left, right, budget) === 0;
  if (Array.isArray(left) && Array.isArray(right)) {
    return left.length === right.length && left.every((item, index) => hasSameContent(item, right[index], budget));
  }
  if (!isFields(left) || !isFields(right)) return left === right;
  const names = Object.keys(left);
  budget.spend(names.length * COST.field);
  return names.length === Object.keys(right).length && names.every((name) => hasSameContent(left[name], ownField(right, name), budget));
}

function isAmong(value: Value, items: Value, budget: Budget): boolean {
  if (isAbsent(items)) return false;
  return Array.isArray(items) ? items.some((item) => isEqual(value, item, budget)) : mismatch('an array', items);
}

function readLike(value: Value, other: Value, budget: Budget): Value {
  if (typeof value !== 'string') return value;
  if (typeof other === 'boolean') return value === String(other) ? other : value;
  if (!isNumeric(other)) return value;
  budget.spend(COST.conversion + value.length * COST.character);
  return parseNumber(value) ?? value;
}

/** @returns NaN for a missing value, which makes every comparison false. */
function order(left: Value, right: Value, budget: Budget): number {
  if (isAbsent(left) || isAbsent(right)) return Number.NaN;
  const a = readLike(left, right, budget);
  const b = readLike(right, left, budget);
  if (isNumeric(a) && isNumeric(b)) return compareNumbers(a, b);
  if (!isTextual(a) || !isTextual(b)) throw new BadValue(`cannot compare ${describe(left)} with ${describe(right)}`);
  budget.spend(COST.call);
  return Buffer.compare(asBytes(a), asBytes(b));
}
