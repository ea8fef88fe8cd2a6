import { type SchemaSource, Unenforceable } from '../codec.js';
import { canonicalJson, isObject, type JsonObject, listOf } from '../plain-json.js';
import { WorkMeter } from '../work-meter.js';
import { Patterns } from './patterns.js';
import { SchemaNodes } from './schema-nodes.js';

/*
  A reader is compatible if it accepts what the writer accepts. Each constraint of the reader must follow from the writer's; what cannot be
  shown counts as incompatible. There are two exceptions, as in Confluent's registry: a required property with a default may be added, and
  the branches of `oneOf` are taken to exclude each other.
*/

const ALL_TYPES = ['null', 'boolean', 'number', 'string', 'array', 'object'];
const SIZES = { string: 'Length', array: 'Items', object: 'Properties' } as const;
/** A reader may drop these keywords, but neither add nor change them. */
const FIXED = ['if', 'then', 'else', '$dynamicRef', '$recursiveRef'];
const FIXED_BY_TYPE: Readonly<Record<string, readonly string[]>> = {
  string: ['pattern'],
  array: ['contains', 'minContains', 'maxContains', 'unevaluatedItems'],
  object: ['dependencies', 'dependentRequired', 'dependentSchemas', 'unevaluatedProperties'],
};
const ANYTHING: JsonObject = {};

const objectOf = (value: unknown): JsonObject => (isObject(value) ? value : ANYTHING);

export function jsonIncompatibilities(reader: SchemaSource, writer: SchemaSource): string[] {
  const nodes = new SchemaNodes();
  return new Comparison(nodes).compare(nodes.add(reader), nodes.add(writer), '#');
}

class Comparison {
  readonly #nodes: SchemaNodes;
  readonly #meter = new WorkMeter();
  readonly #patterns = new Patterns();
  /** The pairs that are being compared. A recursive schema meets them again. */
  readonly #open: (readonly [JsonObject, JsonObject])[] = [];

  constructor(nodes: SchemaNodes) {
    this.#nodes = nodes;
  }

  compare(readerNode: unknown, writerNode: unknown, path: string): string[] {
    this.#meter.spend(10 + this.#open.length);
    if (writerNode === false) return [];
    if (readerNode === false) return [`${path}: the reader forbids what the writer allows`];
    const reader = objectOf(readerNode);
    const writer = objectOf(writerNode);
    if (reader === ANYTHING || this.#isSame(reader, writer) || this.#open.some((pair) => pair[0] === reader && pair[1] === writer))
      return [];
    this.#open.push([reader, writer]);
    let faults = this.#constraints(reader, writer, path);
    // One part of the writer is enough to imply the reader, if all alternatives of that part do.
    const parts = [...this.#conjuncts(writer).map((part) => [part]), listOf(writer.anyOf), listOf(writer.oneOf)];
    for (const alternatives of parts)
      if (faults.length > 0 && alternatives.length > 0) faults = alternatives.flatMap((one) => this.compare(reader, one, path));
    this.#open.pop();
    return faults.slice(0, 10);
  }

  #conjuncts(node: JsonObject): unknown[] {
    const target = this.#nodes.targetOf(node);
    return [...(target === undefined ? [] : [target]), ...listOf(node.allOf)];
  }

  /** Whether two values are equal, including what their references name. */
  #isSame(one: unknown, other: unknown, seen = new Map<unknown, unknown>()): boolean {
    this.#meter.spend(1);
    if (Array.isArray(one) && Array.isArray(other))
      return one.length === other.length && one.every((item, at) => this.#isSame(item, other[at], seen));
    if (!isObject(one) || !isObject(other)) return one === other;
    if (seen.get(one) === other) return true;
    seen.set(one, other);
    const keys = Object.keys(one);
    if (keys.length !== Object.keys(other).length || !keys.every((key) => this.#isSame(one[key], other[key], seen))) return false;
    return this.#isSame(this.#nodes.targetOf(one), this.#nodes.targetOf(other), seen);
  }

  #constraints(reader: JsonObject, writer: JsonObject, path: string): string[] {
    const types = typesOf(writer);
    const fixed = [...FIXED, ...types.flatMap((type) => FIXED_BY_TYPE[type] ?? [])];
    if (this.#nodes.targetOf(reader) === undefined) fixed.push('$ref');
    const narrowed = fixed.filter((keyword) => keyword in reader && !this.#isSame(reader[keyword], writer[keyword]));
    narrowed.push(...narrowedLimits(reader, writer, types));
    if ('not' in reader && this.compare(writer.not ?? false, reader.not, path).length > 0) narrowed.push('not');
    const faults = narrowed.map((keyword) => `${path}: the reader adds or narrows "${keyword}"`);
    for (const part of this.#conjuncts(reader)) faults.push(...this.compare(part, writer, path));
    for (const keyword of ['anyOf', 'oneOf'].filter((name) => name in reader)) {
      const fits = (one: unknown): boolean => listOf(reader[keyword]).some((branch) => this.compare(branch, one, path).length === 0);
      const split = writer[keyword] ?? (types.length > 1 && 'type' in writer ? types.map((type) => ({ ...writer, type })) : null);
      if (!fits(writer) && !(Array.isArray(split) && split.every(fits)))
        faults.push(`${path}: no branch of the reader's "${keyword}" accepts the writer`);
    }
    if (faults.length > 0) return faults;
    if (types.includes('object')) faults.push(...this.#properties(reader, writer, path));
    if (types.includes('array')) faults.push(...this.#items(reader, writer, path));
    return faults;
  }

  #properties(reader: JsonObject, writer: JsonObject, path: string): string[] {
    const faults: string[] = [];
    const declared = objectOf(reader.properties);
    for (const name of listOf(reader.required).map(String))
      if (!listOf(writer.required).includes(name) && !('default' in objectOf(declared[name])))
        faults.push(`${path}: the reader requires "${name}", which the writer may omit`);
    for (const name of Object.keys({ ...declared, ...objectOf(writer.properties) })) {
      const written = this.#schemasOf(writer, name);
      for (const read of this.#schemasOf(reader, name)) {
        const results = written.map((one) => this.compare(read, one, `${path}/properties/${name}`));
        if (results.some((result) => result.length === 0)) continue;
        if (written[0] !== undefined) faults.push(...results[0]);
        else
          faults.push(
            `${path}: the reader restricts "${name}", and the writer allows any value because it lacks "additionalProperties": false`,
          );
      }
    }
    const read = objectOf(reader.patternProperties);
    const written = objectOf(writer.patternProperties);
    for (const pattern of Object.keys({ ...read, ...written })) {
      const sources = Object.hasOwn(written, pattern) ? [written[pattern]] : [otherProperties(writer), ...Object.values(written)];
      for (const source of sources)
        faults.push(...this.compare(read[pattern] ?? otherProperties(reader), source, `${path}/patternProperties/${pattern}`));
    }
    return [
      ...faults,
      ...this.compare(otherProperties(reader), otherProperties(writer), `${path}/additionalProperties`),
      ...this.compare(reader.propertyNames, { type: 'string', ...objectOf(writer.propertyNames) }, `${path}/propertyNames`),
    ];
  }

  #schemasOf(node: JsonObject, name: string): unknown[] {
    const declared = objectOf(node.properties);
    const matched = Object.entries(objectOf(node.patternProperties)).filter(([pattern]) => this.#mayMatch(pattern, name));
    const schemas = [...(Object.hasOwn(declared, name) ? [declared[name]] : []), ...matched.map(([, schema]) => schema)];
    return schemas.length > 0 ? schemas : [otherProperties(node)];
  }

  #mayMatch(pattern: string, name: string): boolean {
    try {
      return this.#patterns.of(pattern).test(name);
    } catch (error) {
      if (error instanceof Unenforceable) return true;
      throw error;
    }
  }

  #items(reader: JsonObject, writer: JsonObject, path: string): string[] {
    const tupleOf = (node: JsonObject): readonly unknown[] => listOf(node.prefixItems ?? node.items);
    const itemOf = (node: JsonObject, at: number): unknown =>
      tupleOf(node)[at] ?? (Array.isArray(node.items) ? node.additionalItems : node.items);
    const length = Math.max(tupleOf(reader).length, tupleOf(writer).length) + 1;
    return Array.from({ length }, (_, at) => this.compare(itemOf(reader, at), itemOf(writer, at), `${path}/items/${at}`)).flat();
  }
}

/** `unevaluatedProperties` equals `additionalProperties` where no subschema can evaluate a property. */
function otherProperties(node: JsonObject): unknown {
  const isCombined = ['$ref', 'allOf', 'anyOf', 'oneOf', 'if', 'dependentSchemas'].some((keyword) => keyword in node);
  return node.additionalProperties ?? (isCombined ? undefined : node.unevaluatedProperties);
}

function valuesOf(node: JsonObject): readonly unknown[] | null {
  if ('const' in node) return [node.const];
  return Array.isArray(node.enum) ? node.enum : null;
}

function typeOfValue(value: unknown): string {
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'array';
  return Number.isInteger(value) ? 'integer' : typeof value;
}

function typesOf(node: JsonObject): readonly string[] {
  return 'type' in node ? [node.type].flat().map(String) : [...new Set(valuesOf(node)?.map(typeOfValue) ?? ALL_TYPES)];
}

/** The keywords without subschemas in which the reader is stricter. */
function narrowedLimits(reader: JsonObject, writer: JsonObject, types: readonly string[]): string[] {
  const narrowed: string[] = [];
  const accepted = typesOf(reader);
  if (types.some((type) => !accepted.includes(type) && !(type === 'integer' && accepted.includes('number')))) narrowed.push('type');
  const allowed = new Set(valuesOf(reader)?.map((value) => canonicalJson(value)));
  if (valuesOf(reader) !== null && !valuesOf(writer)?.every((value) => allowed.has(canonicalJson(value)))) narrowed.push('enum');
  for (const [type, size] of Object.entries(SIZES)) {
    if (!types.includes(type)) continue;
    if (Number(reader[`min${size}`]) > Number(writer[`min${size}`] ?? 0)) narrowed.push(`min${size}`);
    if (Number(reader[`max${size}`]) < Number(writer[`max${size}`] ?? Infinity)) narrowed.push(`max${size}`);
  }
  if (types.includes('array') && reader.uniqueItems === true && writer.uniqueItems !== true) narrowed.push('uniqueItems');
  if (!types.includes('number') && !types.includes('integer')) return narrowed;
  for (const [inclusive, exclusive, sign] of [
    ['maximum', 'exclusiveMaximum', 1],
    ['minimum', 'exclusiveMinimum', -1],
  ] as const) {
    const [read, written] = [reader, writer].map((node) => boundOf(node[inclusive], node[exclusive], sign));
    if (read.limit < written.limit || (read.limit === written.limit && read.isExclusive && !written.isExclusive)) narrowed.push(inclusive);
  }
  const ratio = Number(writer.multipleOf ?? (types.includes('number') ? Number.NaN : 1)) / Number(reader.multipleOf);
  if ('multipleOf' in reader && !Number.isInteger(Number(ratio.toPrecision(12)))) narrowed.push('multipleOf');
  return narrowed;
}

/** A lower bound is negated, so that smaller is always stricter. In draft 4, `exclusive` is a boolean. */
function boundOf(inclusive: unknown, exclusive: unknown, sign: number): { limit: number; isExclusive: boolean } {
  const limit = typeof inclusive === 'number' ? inclusive * sign : Infinity;
  if (typeof exclusive === 'number' && exclusive * sign <= limit) return { limit: exclusive * sign, isExclusive: true };
  return { limit, isExclusive: exclusive === true };
}
