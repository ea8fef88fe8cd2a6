import { isFields, ownField, type Value } from '../../base/values.js';
import { COST } from '../values/budget.js';
import { asText, isAbsent, isTextual, mismatch, printed } from '../values/conversions.js';
import { namesOf, withValueAt } from '../values/maps.js';
import { isSame } from '../values/operators.js';
import { ANY, ARRAY, between, COUNT, type FunctionTable, MAP, POSITION, parameter, type Signature, takes } from './signature.js';

/** One key, or an array of keys that leads into nested maps. */
const KEYS = parameter((value, budget) => {
  budget.weigh(value);
  return Array.isArray(value) ? value.map(asText) : [asText(value)];
});

const RANGE_END = between(-(2 ** 52), 2 ** 52);

const GET: Signature[] = [
  takes([KEYS, MAP], ([keys, map]) => valueAt(map, keys)),
  takes([KEYS, ANY, ANY], ([keys, map, fallback], evaluation) => {
    const value = isAbsent(map) ? undefined : valueAt(MAP.read(map, evaluation), keys);
    return value === undefined ? fallback : value;
  }),
];

const PUT = takes([KEYS, ANY, MAP], ([keys, value, map], budget) => withValueAt(map, keys, value, budget));

export const COLLECTION_FUNCTIONS: FunctionTable = {
  map_get: GET,
  mget: GET,
  map_put: PUT,
  mput: PUT,
  map: takes([MAP], ([map]) => map),
  map_new: takes([], () => ({})),
  map_keys: takes([MAP], ([map], budget) => namesOf(map, budget)),
  map_size: takes([MAP], ([map], budget) => namesOf(map, budget).length),
  map_values: takes([MAP], ([map], budget) => namesOf(map, budget).map((key) => map[key])),
  map_to_entries: takes([MAP], ([map], budget) => namesOf(map, budget).map((key) => ({ key, value: map[key] }))),
  map_to_redis_hset_args: takes([MAP], ([map], budget) => {
    budget.weigh(map);
    return namesOf(map, budget).flatMap((key) =>
      isAbsent(map[key]) ? [] : [key, isTextual(map[key]) ? map[key] : printed(map[key], budget)],
    );
  }),

  contains: takes([ANY, ARRAY], ([wanted, items], budget) => {
    budget.spendOn(items);
    return items.some((item) => isSame(wanted, item, budget));
  }),
  first: takes([ARRAY], ([items]) => nth(1, items)),
  last: takes([ARRAY], ([items]) => nth(Math.max(items.length, 1), items)),
  nth: takes([POSITION, ARRAY], ([position, items]) => nth(position, items)),
  length: takes([ARRAY], ([items]) => items.length),
  sublist: [
    takes([COUNT, ARRAY], ([length, items]) => items.slice(0, length)),
    takes([POSITION, COUNT, ARRAY], ([start, length, items]) => items.slice(start - 1, start - 1 + length)),
  ],
  range: takes([RANGE_END, RANGE_END], ([first, last], budget) => {
    const length = Math.max(last - first + 1, 0);
    budget.spend(length * COST.item);
    return Array.from({ length }, (_, index) => first + index);
  }),
};

function valueAt(map: Value, keys: readonly string[]): Value {
  return keys.reduce((value, key) => (isFields(value) ? ownField(value, key) : undefined), map);
}

function nth(position: number, items: readonly Value[]): Value {
  return position <= items.length ? items[position - 1] : mismatch(`an array with an item ${position}`, items);
}
