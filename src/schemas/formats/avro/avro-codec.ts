import { ownField, type Value } from '../../../base/values.js';
import type { Codec, SchemaSource, ValueTools } from '../codec.js';
import { shortestFloat } from '../numbers.js';
import { checkDepth, WorkMeter } from '../work-meter.js';
import { compareLayouts } from './avro-layout.js';
import { escapedName } from './avro-names.js';
import { AvroReader } from './avro-reader.js';
import { type AvroNode, parseAvro } from './avro-schema.js';
import { toUnderlying } from './logical-types.js';

export class AvroCodec implements Codec {
  readonly name = '';
  readonly #root: AvroNode;
  readonly #tools: ValueTools;
  readonly #sameLayouts = new WeakMap<Codec, boolean>();

  constructor(source: SchemaSource, tools: ValueTools) {
    this.#root = parseAvro(source, tools);
    this.#tools = tools;
  }

  check(bytes: Uint8Array): void {
    new AvroReader(bytes, null).readAll(this.#root);
  }

  decode(bytes: Uint8Array): Value {
    return new AvroReader(bytes, this.#tools).readAll(this.#root);
  }

  encode(value: Value): Uint8Array {
    const datum = new Conversion(this.#tools).datumOf(this.#root, value, { path: 'value', depth: 0, isDefault: false });
    if (datum instanceof Misfit) throw new Error(datum.reason);
    return this.#root.type.toBuffer(datum);
  }

  hasLayoutOf(writer: Codec): boolean {
    const isSame = this.#sameLayouts.get(writer) ?? (writer instanceof AvroCodec && compareLayouts(this.#root, writer.#root) === 'same');
    this.#sameLayouts.set(writer, isSame);
    return isSame;
  }
}

/** It is returned, not thrown, because a union tries its branches in turn. */
class Misfit {
  readonly reason: string;

  constructor(path: string, { kind, attributes: { logicalType } }: AvroNode) {
    this.reason = `${path} is missing or does not fit the Avro type ${typeof logicalType === 'string' ? logicalType : kind}`;
  }
}

interface Place {
  readonly path: string;
  readonly depth: number;
  /** Defaults are in Avro's JSON form, in which bytes are Latin-1 text. */
  readonly isDefault: boolean;
}

/** Converts a rule's value to what avsc writes. */
class Conversion {
  readonly #tools: ValueTools;
  readonly #meter = new WorkMeter();

  constructor(tools: ValueTools) {
    this.#tools = tools;
  }

  datumOf(node: AvroNode, given: Value, place: Place): unknown {
    checkDepth(place.depth);
    this.#meter.spend(4 + (typeof given === 'string' || given instanceof Uint8Array ? given.length >> 3 : 0));
    const value = place.isDefault || typeof node.attributes.logicalType !== 'string' ? given : toUnderlying(node, given, this.#tools);
    const datum = this.#convert(node, value, place);
    return datum === undefined ? new Misfit(place.path, node) : datum;
  }

  #convert(node: AvroNode, value: Value, place: Place): unknown {
    const below = (type: AvroNode, item: Value, key: string | number, isDefault = place.isDefault): unknown =>
      this.datumOf(type, item, { path: `${place.path}.${key}`, depth: place.depth + 1, isDefault });
    const objectOf = (entries: (readonly [string, unknown])[]): unknown =>
      entries.find(([, item]) => item instanceof Misfit)?.[1] ?? Object.fromEntries(entries);
    switch (node.kind) {
      case 'union':
        return this.#branchOf(node, value, place);
      case 'array': {
        const items = Array.isArray(value) ? value.map((item, at) => below(node.inner[0], item, at)) : undefined;
        return items?.find((item) => item instanceof Misfit) ?? items;
      }
      case 'map':
        if (!this.#tools.isFields(value)) return undefined;
        return objectOf(Object.entries(value).map(([key, item]) => [key, below(node.inner[0], item, key)]));
      case 'record':
        if (!this.#tools.isFields(value)) return undefined;
        return objectOf(
          node.fields.map(({ name, type, fallback }) => {
            const field = ownField(value, name);
            return [escapedName(name), field === undefined ? below(type, fallback, name, true) : below(type, field, name)];
          }),
        );
      default: {
        const scalar = scalarOf(node.kind, value, place.isDefault);
        return scalar !== undefined && node.type.isValid(scalar) ? scalar : undefined;
      }
    }
  }

  /** Prefers a branch that keeps all fields and digits. */
  #branchOf({ inner }: AvroNode, value: Value, place: Place): unknown {
    const count = this.#tools.isFields(value) ? Object.keys(value).length : 0;
    const loses = ({ kind, fields }: AvroNode): boolean => {
      this.#meter.spend(1 + fields.length + count);
      if (kind === 'float') return typeof value === 'number' && shortestFloat(Math.fround(value)) !== value;
      return kind === 'record' && fields.filter(({ name }) => Object.hasOwn(Object(value), name)).length < count;
    };
    for (const branch of [...inner.filter((one) => !loses(one)), ...inner.filter(loses)]) {
      const datum = this.datumOf(branch, value, place);
      if (!(datum instanceof Misfit)) return datum === null ? null : { [String(branch.type.branchName)]: datum };
    }
    return undefined;
  }
}

function scalarOf(kind: string, value: Value, isDefault: boolean): unknown {
  if (kind === 'null') return value ?? null;
  if (kind === 'enum' && typeof value === 'string') return escapedName(value);
  if (kind === 'int' && typeof value === 'bigint') return Number(value);
  if (kind === 'long' && typeof value === 'number') return Number.isSafeInteger(value) ? BigInt(value) : undefined;
  if (typeof value === 'bigint') return kind === 'long' && BigInt.asIntN(64, value) === value ? value : undefined;
  if (kind === 'float' && typeof value === 'number' && Number.isFinite(value) !== Number.isFinite(Math.fround(value))) return undefined;
  if (kind !== 'bytes' && kind !== 'fixed') return value;
  if (typeof value === 'string') return Buffer.from(value, isDefault ? 'latin1' : 'utf8');
  return value instanceof Uint8Array ? Buffer.from(value) : undefined;
}
