import { _, type Ajv, type Code, type KeywordCxt, Name } from 'ajv';
import { Unenforceable } from '../codec.js';
import { canonicalJson, isObject, listOf } from '../plain-json.js';
import { WorkMeter } from '../work-meter.js';

/* Makes the code that Ajv generates pay for its work. Without that, 30 nested `anyOf` of two references take a billion steps. */

/** Keywords and subschemas that are compiled for one schema. */
const WEIGHT_MAX = 3000;
/** Ajv's count of the errors that it has collected. A failed reference copies them all. */
const ERRORS = new Name('errors');

const WITH_ENTRIES = new Set(['properties', 'patternProperties', 'dependencies', 'dependentRequired', 'dependentSchemas']);
const OVER_ITEMS = new Set(['items', 'additionalItems', 'unevaluatedItems', 'contains']);
const OVER_KEYS = new Set([
  'additionalProperties',
  'patternProperties',
  'unevaluatedProperties',
  'propertyNames',
  'minProperties',
  'maxProperties',
]);
const OVER_TEXT = new Set(['minLength', 'maxLength']);
/** A failed branch allocates an error, and listing the keys of a large object is slow too. */
const SLOW = new Set(['anyOf', 'oneOf', 'contains', ...OVER_KEYS]);
const SLOW_STEPS = 4;

/** @returns a function that gives the steps of one pass over the keywords that have been compiled. */
export function meterKeywords(ajv: Pick<Ajv, 'RULES'>, meter: WorkMeter): () => number {
  const compiling = new WorkMeter();
  let total = 0;
  for (const [keyword, rule] of Object.entries(ajv.RULES.all)) {
    if (typeof rule !== 'object' || !('code' in rule.definition)) continue;
    const generate = rule.definition.code;
    const code = (context: KeywordCxt, ruleType?: string): void => {
      const weight = weightOf(keyword, context.schema);
      total += weight;
      if (total > WEIGHT_MAX) throw new Unenforceable(`the schema has more than ${WEIGHT_MAX} keywords and subschemas`);
      const { gen, data } = context;
      gen.code(_`${gen.scopeValue('obj', { ref: meter })}.spend(${costOf(context, weight)})`);
      const test = keyword === 'multipleOf' ? multipleTest(context.schema) : equalityTest(keyword, context.schema, meter, compiling);
      if (test === null) generate(context, ruleType);
      else context.pass(_`${gen.scopeValue('func', { ref: test })}(${data})`);
    };
    const error = keyword === 'uniqueItems' ? { error: { message: 'must NOT have duplicate items' } } : {};
    rule.definition = { ...rule.definition, ...error, code };
  }
  return () => total * SLOW_STEPS;
}

function weightOf(keyword: string, value: unknown): number {
  if (keyword === 'enum' || keyword === 'const') return 1;
  if (keyword === '$ref') return 3; // It may compile another function.
  if (!WITH_ENTRIES.has(keyword) || !isObject(value)) return Math.max(1, listOf(value).length);
  return Object.values(value).reduce<number>((sum, entry) => sum + 1 + listOf(entry).length, 1);
}

function costOf({ keyword, data, it }: KeywordCxt, weight: number): Code {
  const steps = SLOW.has(keyword) ? weight * SLOW_STEPS : weight;
  // Each key is compared with each evaluated name.
  const names = keyword === 'unevaluatedProperties' && isObject(it.props) ? Object.keys(it.props).length >> 3 : 0;
  if (OVER_ITEMS.has(keyword)) return _`${steps} + ${data}.length * ${steps / weight}`;
  if (OVER_KEYS.has(keyword)) return _`${steps + names} * (1 + Object.keys(${data}).length)`;
  if (OVER_TEXT.has(keyword)) return _`1 + (${data}.length >> 4)`;
  return _`${steps} + (${ERRORS} >> 4)`;
}

/** Ajv compares values pairwise. These tests use sets, and count their work. */
function equalityTest(keyword: string, value: unknown, meter: WorkMeter, compiling: WorkMeter): ((data: unknown) => boolean) | null {
  if (keyword === 'uniqueItems' && value === true)
    return (data) => new Set(listOf(data).map((item) => canonicalJson(item, meter))).size === listOf(data).length;
  if (keyword !== 'enum' && keyword !== 'const') return null;
  const allowed = keyword === 'enum' ? listOf(value) : [value];
  const scalars = new Set(allowed);
  const texts = new Set(allowed.map((item) => canonicalJson(item, compiling)).filter((text) => /^[[{]/.test(text)));
  return (data) => scalars.has(data) || (typeof data === 'object' && texts.size > 0 && texts.has(canonicalJson(data, meter)));
}

/** It allows for the rounding of doubles. For Ajv, 19.99 is not a multiple of 0.01. */
function multipleTest(unit: number): (data: number) => boolean {
  if (Number.isInteger(unit)) return (data) => data % unit === 0;
  return (data) => Math.abs(data / unit - Math.round(data / unit)) <= 2 * Number.EPSILON * Math.abs(data / unit);
}
