import { JSON_DEPTH_MAX } from '../../base/exact-json.js';
import { BadValue, ExactNumber, type Fields, isFields, ownField, type Value } from '../../base/values.js';
import { type Budget, COST } from './budget.js';

const DIGIT_NINE = 0x39;
const SPARSE_INDEX = 2 ** 30;

/** A plain assignment to `__proto__` would change the prototype. */
export function setField(fields: Record<string, Value>, name: string, value: Value): void {
  if (name.charCodeAt(0) <= DIGIT_NINE && !(SPARSE_INDEX in fields)) {
    // For the name "1000", V8 would allocate room for 1,500 items. After one huge index it keeps a hash table instead.
    fields[SPARSE_INDEX] = null;
    delete fields[SPARSE_INDEX];
  }
  if (name === '__proto__') Object.defineProperty(fields, name, { value, enumerable: true, writable: true, configurable: true });
  else fields[name] = value;
}

export function namesOf(fields: Fields, budget: Budget): string[] {
  const names = Object.keys(fields);
  budget.spend(names.length * COST.field);
  return names;
}

export function copyFields(from: Fields, to: Record<string, Value>, budget: Budget): void {
  for (const name of namesOf(from, budget)) setField(to, name, from[name]);
}

/** A copy of `target` with the value at the path. Whatever is not a map along the path is replaced by one. */
export function withValueAt(target: Value, path: readonly string[], value: Value, budget: Budget): Value {
  if (path.length === 0) return value;
  if (path.length > JSON_DEPTH_MAX) throw new BadValue(`a path has more than ${JSON_DEPTH_MAX} names`);
  const [name, ...rest] = path;
  const copy: Record<string, Value> = {};
  budget.spend(COST.field + name.length + path.length);
  if (isFields(target)) copyFields(target, copy, budget);
  setField(copy, name, withValueAt(ownField(copy, name), rest, value, budget));
  return copy;
}

/** A deep copy. V8 keeps a whole string or buffer alive for the sake of a small slice of it, and the copy has no such slices. */
export function detachedFields(fields: Fields): Fields {
  const copy: Record<string, Value> = {};
  for (const name of Object.keys(fields)) setField(copy, name, detached(fields[name]));
  return copy;
}

function detached(value: Value): Value {
  // Slicing the joined string makes V8 copy both parts into a new one.
  if (typeof value === 'string') return ` ${value}`.slice(1);
  if (value instanceof ExactNumber) return new ExactNumber(` ${value.text}`.slice(1));
  if (value instanceof Uint8Array) return Buffer.from(value);
  if (Array.isArray(value)) return value.map(detached);
  return isFields(value) ? detachedFields(value) : value;
}
