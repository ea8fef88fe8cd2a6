import { isFields, type Value } from '../../base/values.js';
import { COST } from '../values/budget.js';
import { asNumber, asText, isAbsent, isTextual, mismatch, printed } from '../values/conversions.js';
import { namesOf } from '../values/maps.js';
import { fixedText, floor, isInteger, isNumeric, nearestDouble, parseNumber, withoutTrailingZeros } from '../values/numbers.js';
import { ANY, between, type FunctionTable, parameter, type Signature, takes, takesAtLeast } from './signature.js';

/** EMQX defines str() to write this many decimal places at most. */
const STR_PLACES = 10;
const PLACES = between(0, 253);

const NUMBER_OR_TEXT = parameter((value, budget) => {
  budget.spend(COST.conversion);
  if (typeof value === 'boolean') return Number(value);
  return isTextual(value) ? (parseNumber(asText(value).trim()) ?? mismatch('a number', value)) : asNumber(value);
});

const STRING_FORM = parameter((value, budget) => {
  if (typeof value !== 'number' || isInteger(value)) return printed(value, budget);
  budget.spend(COST.conversion);
  return withoutTrailingZeros(fixedText(value, STR_PLACES));
});

export const TYPE_FUNCTIONS: FunctionTable = {
  is_array: test(Array.isArray),
  is_bool: test((value) => typeof value === 'boolean'),
  is_float: test((value) => isNumeric(value) && !isInteger(value)),
  is_int: test(isInteger),
  is_map: test(isFields),
  is_num: test(isNumeric),
  is_str: test(isTextual),
  is_null: test((value) => value === undefined),
  is_not_null: test((value) => value !== undefined),
  is_null_var: test(isAbsent),
  is_not_null_var: test((value) => !isAbsent(value)),
  is_empty: takes([ANY], ([value], evaluation) => {
    const content = value === '' ? value : evaluation.structureOf(value);
    if (isFields(content)) return namesOf(content, evaluation).length === 0;
    return Array.isArray(content) || isTextual(content) ? content.length === 0 : mismatch('an array, a map or a string', content);
  }),

  bool: takes([ANY], ([value]) => {
    if (value === true || value === 1 || value === 'true') return true;
    return value === false || value === 0 || value === 'false' ? false : mismatch("true, false, 1, 0, 'true' or 'false'", value);
  }),
  int: takes([NUMBER_OR_TEXT], ([x]) => floor(x)),
  float: [
    takes([NUMBER_OR_TEXT], ([x]) => nearestDouble(x)),
    takes([NUMBER_OR_TEXT, PLACES], ([x, places]) => Number(fixedText(nearestDouble(x), places))),
  ],
  float2str: takes([NUMBER_OR_TEXT, PLACES], ([x, places]) => withoutTrailingZeros(fixedText(x, places))),
  str: takes([STRING_FORM], ([text]) => text),
  str_utf8: takes([STRING_FORM], ([text]) => text),
  str_utf16_le: takes([STRING_FORM], ([text]) => Buffer.from(text, 'utf16le')),

  coalesce: firstThat((value) => !isAbsent(value)),
  coalesce_ne: firstThat((value) => !isAbsent(value) && value !== ''),
};

function test(holds: (value: Value) => boolean): Signature {
  return takes([ANY], ([value]) => holds(value));
}

function firstThat(holds: (value: Value) => boolean): Signature {
  return takesAtLeast(2, (values) => values.find(holds) ?? values.at(-1));
}
