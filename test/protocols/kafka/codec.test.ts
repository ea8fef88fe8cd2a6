import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../../src/base/random.js';
import { APIS } from '../../../src/protocols/kafka/messages/all.js';
import { API_VERSIONS } from '../../../src/protocols/kafka/messages/connection.js';
import { FETCH } from '../../../src/protocols/kafka/messages/records.js';
import { METADATA } from '../../../src/protocols/kafka/messages/topics.js';
import { AnswerWriter } from '../../../src/protocols/kafka/wire/answer-writer.js';
import type { Draft, Element, Field, Fields, ScalarName } from '../../../src/protocols/kafka/wire/fields.js';
import { readRequestHeader } from '../../../src/protocols/kafka/wire/headers.js';
import { KafkaReader } from '../../../src/protocols/kafka/wire/kafka-reader.js';
import { KafkaWriter } from '../../../src/protocols/kafka/wire/kafka-writer.js';
import { WireViolation } from '../../../src/wire/violation.js';
import { TEST_SEED } from '../../seed.js';

const ROUNDS = Number(process.env.CODEC_ROUNDS ?? 4000) / 2000;

const SCALARS: Readonly<Record<ScalarName, (random: SeededRandom) => unknown>> = {
  int8: (random) => random.below(256) - 128,
  int16: (random) => random.below(65_536) - 32_768,
  uint16: (random) => random.below(65_536),
  int32: (random) => random.nextU32() | 0,
  int64: (random) => (random.below(2 ** 20) - 2 ** 19) * 2 ** 32 + random.nextU32(),
  float64: (random) => random.nextU32() / 7,
  flag: (random) => random.below(2) === 1,
  uuid: (random) => random.nextU32().toString(16).padStart(32, 'a'),
  text: (random) => 'zähler'.repeat(random.below(30)),
  maybeText: (random) => (random.below(3) === 0 ? null : 'x'.repeat(random.below(300))),
  bytes: (random) => new Uint8Array(random.below(300)).fill(7),
  maybeBytes: (random) => (random.below(3) === 0 ? null : new Uint8Array(random.below(300)).fill(9)),
};

/** A message as it would be read: fields that the version lacks are what they are without. */
function randomMessage(fields: Fields, version: number, isFlexible: boolean, random: SeededRandom): Draft<Fields> {
  const elementOf = (element: Element): unknown =>
    typeof element === 'string' ? SCALARS[element](random) : randomMessage(element, version, isFlexible, random);
  const listOf = (element: Element): unknown[] => Array.from({ length: random.below(3) }, () => elementOf(element));
  const randomOf = (field: Field): unknown => {
    if (typeof field === 'string') return SCALARS[field](random);
    if ('type' in field) return SCALARS[field.type](random);
    if ('list' in field) return listOf(field.list);
    if ('maybeList' in field) return random.below(3) === 0 ? null : listOf(field.maybeList);
    if ('one' in field) return elementOf(field.one);
    return random.below(3) === 0 ? null : elementOf(field.maybeOne);
  };
  const entries = Object.entries(fields).filter(([, field]) => {
    const { since = 0, until = version, tag = -1 } = typeof field === 'string' ? {} : field;
    return since <= version && version <= until && (tag < 0 || isFlexible);
  });
  return Object.fromEntries(entries.map(([name, field]) => [name, randomOf(field)])) as Draft<Fields>;
}

/** What was written is there. Fields that the version lacks are there too, and say nothing. */
function expectAll(found: unknown, written: unknown, where: string): void {
  if (typeof written !== 'object' || written === null || written instanceof Uint8Array) {
    assert.deepEqual(found, written, where);
    return;
  }
  assert.ok(typeof found === 'object' && found !== null, where);
  if (Array.isArray(written)) assert.equal(Reflect.get(found, 'length'), written.length, where);
  for (const [name, value] of Object.entries(written)) expectAll(Reflect.get(found, name), value, `${where} ${name}`);
}

test(`kafka codec: each message of each version is read as it was written, and refused when it is cut (seed ${TEST_SEED})`, () => {
  const random = new SeededRandom(TEST_SEED);
  const writer = new KafkaWriter();
  for (const api of APIS.values()) {
    const { name, request, response, versions } = api.definition;
    for (let version = versions[0]; version <= versions[1]; version += 1)
      for (let round = 0; round < ROUNDS; round += 1) {
        for (const fields of [request, response]) {
          const message = randomMessage(fields, version, api.isFlexible(version), random);
          writer.reset();
          if (fields === request) api.writeRequest(writer, version, message);
          else api.writeResponse(writer, version, message);
          const frame = writer.written().slice();
          const read = (end: number): object => {
            const reader = new KafkaReader(frame, 0, end);
            return fields === request ? api.readRequest(reader, version) : api.readResponse(reader, version);
          };
          const found = read(frame.length);
          expectAll(found, message, `${name} ${version}`);
          if (frame.length > 0) assert.throws(() => read(random.below(frame.length)), WireViolation, `${name} ${version}`);
        }
      }
  }
});

test('kafka codec: what has a default is left out, and a version without a field does not write it', () => {
  const writer = new KafkaWriter();
  const flags = { includeClusterAuthorizedOperations: true, includeTopicAuthorizedOperations: true };
  METADATA.writeRequest(writer, 1, { topics: [{ topicId: '0'.repeat(32), name: 'a' }], ...flags });
  assert.equal(Buffer.from(writer.written()).toString('hex'), '00000001000161');
  writer.reset();
  METADATA.writeRequest(writer, 9, { topics: null, ...flags });
  assert.equal(Buffer.from(writer.written()).toString('hex'), '0001010100');
});

test('kafka codec: tagged fields that nobody knows are passed over, and bytes behind the last field are left', () => {
  const frame = Buffer.from('001200030000000700026d65' + '01' + '05' + '02abcd' + '0278' + '0279' + '00' + 'ff', 'hex');
  const reader = new KafkaReader(frame, 0, frame.length);
  assert.deepEqual(
    readRequestHeader(reader, () => true),
    { key: 18, version: 3, correlationId: 7, clientId: 'me' },
  );
  assert.deepEqual(API_VERSIONS.readRequest(reader, 3), { ...API_VERSIONS.readRequest(new KafkaReader(frame, 17, frame.length), 3) });
  assert.equal(reader.remaining, 1);
});

test('kafka codec: a length beyond the frame is refused before anything is made of it', () => {
  for (const [version, bytes] of [
    [1, '7fffffff'],
    [9, 'ffffffff0f'],
  ] as const) {
    const frame = Buffer.from(bytes, 'hex');
    assert.throws(() => METADATA.readRequest(new KafkaReader(frame, 0, frame.length), version), WireViolation);
  }
});

test('kafka answers: records that stay where they are make the same frame as copied ones', () => {
  const partitionWith = (partitionIndex: number, length: number) => ({
    ...{ partitionIndex, errorCode: 0, highWatermark: 7 },
    records: new Uint8Array(length).fill(partitionIndex),
  });
  const lengths = [0, 10_000, 3, 4096, 4095, 70_000];
  for (const version of [4, 11, 12]) {
    const [plain, answers] = [new KafkaWriter(), new AnswerWriter()];
    for (const writer of [answers, plain, answers]) {
      writer.reset();
      const responses = [{ topic: 't', topicId: '0'.repeat(32), partitions: lengths.map((length, at) => partitionWith(at, length)) }];
      FETCH.writeResponse(writer, version, { throttleTimeMs: 0, errorCode: 0, responses });
    }
    assert.ok(answers.parts().length > 1);
    assert.equal(answers.length, plain.position);
    assert.ok(Buffer.concat(answers.parts()).equals(plain.written()));
  }
});
