import { WireViolation } from '../../../wire/violation.js';
import { type Codec, listCodec, maybeCodec, SCALARS } from './codecs.js';
import type { Element, Field, Fields } from './fields.js';
import type { KafkaReader } from './kafka-reader.js';
import { KafkaWriter } from './kafka-writer.js';

/** A field in one version. */
interface Step {
  readonly name: string;
  /** Null: the version lacks it, or it is tagged. */
  readonly codec: Codec | null;
  /** What it is without. */
  readonly absent: unknown;
}

interface Tagged {
  readonly name: string;
  readonly codec: Codec;
  readonly absent: unknown;
  readonly tag: number;
}

type Values = Record<string, unknown>;

/** What all responses call it. */
const ERROR_CODE = 'errorCode';

/** The writer knows afterwards whether there was an error. */
function noting(codec: Codec): Codec {
  return {
    read: codec.read,
    write: (writer, value: number) => {
      if (value !== 0) writer.hasError = true;
      codec.write(writer, value as never);
    },
  };
}

/** The codec of a structure in one version. What it reads has all fields in one order, so that V8 gives them one shape. */
export function structureCodec(fields: Fields, version: number, isFlexible: boolean): Codec {
  const steps: Step[] = [];
  const tagged: Tagged[] = [];
  for (const [name, field] of Object.entries(fields)) {
    const { since = 0, until = Number.POSITIVE_INFINITY, tag = -1 } = typeof field === 'string' ? {} : field;
    const isThere = since <= version && version <= until;
    const absent = absentOf(field);
    if (isThere && isFlexible && tag >= 0) tagged.push({ name, codec: codecOf(field, version, isFlexible), absent, tag });
    const codec = isThere && tag < 0 ? codecOf(field, version, isFlexible) : null;
    steps.push({ name, codec: name === ERROR_CODE && codec !== null ? noting(codec) : codec, absent });
  }
  return {
    read: (reader) => {
      const values: Values = {};
      for (const { name, codec, absent } of steps) values[name] = codec === null ? absent : codec.read(reader);
      if (isFlexible) readTagged(reader, tagged, values);
      return values;
    },
    write: (writer, values: Values) => {
      for (const { name, codec, absent } of steps) codec?.write(writer, (values[name] ?? absent) as never);
      if (isFlexible) writeTagged(writer, tagged, values);
    },
  };
}

function codecOf(field: Field, version: number, isFlexible: boolean): Codec {
  const elementOf = (element: Element): Codec =>
    typeof element === 'string' ? codecOf(element, version, isFlexible) : structureCodec(element, version, isFlexible);
  if (typeof field === 'string') return isFlexible ? SCALARS[field].flexible : SCALARS[field].codec;
  if ('type' in field) return codecOf(field.type, version, isFlexible);
  if ('list' in field) return listCodec(elementOf(field.list), isFlexible, false);
  if ('maybeList' in field) return listCodec(elementOf(field.maybeList), isFlexible, true);
  return 'one' in field ? elementOf(field.one) : maybeCodec(elementOf(field.maybeOne));
}

function absentOf(field: Field): unknown {
  if (typeof field === 'string') return SCALARS[field].zero;
  if ('type' in field) return field.default ?? SCALARS[field.type].zero;
  return 'list' in field ? [] : null;
}

function readTagged(reader: KafkaReader, tagged: readonly Tagged[], values: Values): void {
  for (let rest = reader.readUvarint(); rest > 0; rest -= 1) {
    reader.charge(1);
    const tag = reader.readUvarint();
    const end = reader.readUvarint() + reader.position;
    const known = tagged.find((field) => field.tag === tag);
    if (known === undefined) reader.skip(end - reader.position);
    else values[known.name] = known.codec.read(reader);
    if (reader.position !== end) throw new WireViolation('a tagged field does not have its declared length');
  }
}

/** Those that say nothing but what is so without them are left out. */
function writeTagged(writer: KafkaWriter, tagged: readonly Tagged[], values: Values): void {
  const given = tagged.filter(({ name, absent }) => {
    const value = values[name];
    return value !== undefined && value !== absent && !(Array.isArray(value) && value.length === 0);
  });
  writer.writeUvarint(given.length);
  for (const { name, codec, tag } of given) {
    const value = new KafkaWriter();
    codec.write(value, values[name] as never);
    writer.writeUvarint(tag);
    writer.writeUvarint(value.position);
    writer.writeBytes(value.written());
  }
}
