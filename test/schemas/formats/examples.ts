import { ExactNumber, type Value } from '../../../src/base/values.js';
import type { SchemaDocument, SchemaSource } from '../../../src/schemas/formats/codec.js';

export const json = (schema: unknown, ...imports: SchemaDocument[]): SchemaSource => ({
  type: 'json',
  text: JSON.stringify(schema),
  imports,
});
export const avro = (schema: unknown, ...imports: SchemaDocument[]): SchemaSource => ({ ...json(schema, ...imports), type: 'avro' });
export const proto = (text: string, syntax = 'proto3'): SchemaSource => ({
  type: 'protobuf',
  text: `syntax = "${syntax}"; ${text}`,
  imports: [],
});

export function record(name: string, fields: Readonly<Record<string, unknown>>): object {
  return { type: 'record', name, fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })) };
}

/** A schema of each format, and a value that it must keep exactly. */
export const EXAMPLES: readonly (readonly [SchemaSource, Value])[] = [
  [
    json({
      type: 'object',
      required: ['id'],
      properties: {
        id: { type: 'integer', minimum: 1 },
        price: { multipleOf: 0.01 },
        tags: { type: 'array', uniqueItems: true, items: { pattern: '^[a-z]{1,8}$' } },
        next: { anyOf: [{ enum: [null, { a: 1 }] }, { $ref: '#' }] },
      },
    }),
    { id: 2n ** 63n, price: 19.99, tags: ['a', 'b'], next: { id: 1, next: null } },
  ],
  [
    avro(
      record('plant.Reading', {
        id: 'long',
        heat: 'float',
        price: { type: 'bytes', logicalType: 'decimal', precision: 30, scale: 2 },
        at: { type: 'long', logicalType: 'timestamp-micros' },
        day: { type: 'int', logicalType: 'date' },
        clock: { type: 'int', logicalType: 'time-millis' },
        key: { type: 'fixed', name: 'Key', size: 16, logicalType: 'uuid' },
        state: { type: 'enum', name: 'State', symbols: ['ON', 'OFF'] },
        tags: { type: 'map', values: { type: 'array', items: ['string', 'long', 'float', 'double', 'boolean'] } },
        next: ['null', 'Reading'],
      }),
    ),
    {
      id: -(2n ** 63n),
      heat: 21.1,
      price: new ExactNumber('-12345678901234567890.12'),
      at: '1969-12-31T23:59:59.999999Z',
      day: '2024-02-29',
      clock: '12:00:01.500',
      key: '0e6f1c1a-6ad0-4f0b-9a57-2f1f5d6f0001',
      state: 'OFF',
      tags: { a: ['ü', 2 ** 52, Math.PI, true] },
      next: null,
    },
  ],
  [
    proto(`package plant; import "google/protobuf/timestamp.proto"; import "google/type/money.proto"; // A comment.
      message Reading { uint64 id = 1; float heat = 2; map<string, Part> by_name = 3; repeated sint32 steps = 4; optional bool ok = 5;
        oneof source { string host = 6; Reading next = 7; } google.protobuf.Timestamp at = 8; google.type.Money price = 9;
        reserved 20 to 22;
        message Part { State state = 1 [deprecated = true]; } enum State { ON = 0; OFF = 1; } }
      service Plant { rpc Read(Reading) returns (stream Reading.Part); }`),
    {
      id: 2n ** 64n - 1n,
      heat: 21.1,
      by_name: { a: { state: 'OFF' } },
      steps: [-1, 2],
      host: 'ü',
      at: '2024-02-29T12:00:00.000000001Z',
      price: { currency_code: 'EUR', units: 0, nanos: 5 },
    },
  ],
];
