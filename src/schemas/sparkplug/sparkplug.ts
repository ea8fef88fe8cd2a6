import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { BadValue, isFields, type Value } from '../../base/values.js';
import type { DecoderMemory } from '../../rules/ports.js';
import { type Declarations, noteBirth, recallBirth } from './births.js';
import { type Message, messagesOf, restoreSign, unpack } from './data-types.js';
import { VALUE_FIELDS } from './messages.js';
import { PayloadReader } from './payload-reader.js';
import { writeMessage } from './payload-writer.js';

const TOPIC = /^spBv1\.0\/([^/]+)\/[ND](BIRTH|DATA|CMD|DEATH)\/([^/]+(?:\/[^/]+)?)$/;

/** Each metric gets its `name` and `datatype` from the birth, and a `value` whatever its type. @throws BadValue. */
export function decodeSparkplug(topic: string | null, bytes: Uint8Array, memory: DecoderMemory): Value {
  const [, group, kind, publisher] = TOPIC.exec(topic ?? '') ?? [];
  const key = `spb/${group}/${publisher}`;
  const reader = new PayloadReader();
  let payload: Message;
  try {
    payload = reader.read(bytes);
    if (kind === 'BIRTH') noteBirth(memory, key, messagesOf(payload.metrics));
  } catch (error) {
    // The aliases of the previous birth would give later data the wrong names.
    if (kind === 'BIRTH') memory.set(key, null);
    throw error;
  }
  const birth = kind === undefined || kind === 'BIRTH' ? null : recallBirth(memory, key);
  completeMetrics(payload.metrics, birth, kind === 'DATA', reader);
  return payload;
}

/** @throws BadValue. */
export function encodeSparkplug(value: Value): Uint8Array {
  const writer = new BinaryWriter();
  writeMessage(writer, 'Payload', value, 0);
  return writer.finish();
}

function completeMetrics(metrics: Value, birth: Declarations | null, isData: boolean, reader: PayloadReader): void {
  for (const metric of messagesOf(metrics)) {
    // Some publishers send an empty name and the type 0 instead of leaving them out.
    const declared = metric.name ? birth?.byName.get(String(metric.name)) : birth?.byAlias.get(String(metric.alias));
    if (declared !== undefined) {
      metric.name = declared.name;
      metric.datatype ||= declared.type;
    }
    if (isData) checkKnown(metric, birth);
    restoreSign(metric, metric.datatype);
    if (isFields(metric.template_value)) {
      // A template gets no `value`: each level of nested templates would double the size as JSON.
      completeMetrics(metric.template_value.metrics, declared?.members ?? null, isData, reader);
      continue;
    }
    const field = metric.is_null ? undefined : VALUE_FIELDS.find((name) => metric[name] !== undefined);
    const value = field === undefined ? null : metric[field];
    metric.value = value instanceof Uint8Array ? unpack(value, metric.datatype, (items) => reader.count(items)) : value;
  }
}

/** Data is refused if it has no name, or if the sign of its integer would be a guess. */
function checkKnown({ name, alias, datatype, int_value: int, long_value: long }: Message, birth: Declarations | null): void {
  if (name && (datatype || (int ?? long) === undefined)) return;
  const missing = name ? `the type of the metric ${JSON.stringify(String(name).slice(0, 64))}` : `the alias ${alias ?? 'of a metric'}`;
  const cause = birth === null ? 'no birth of its node or device was read before it' : 'the last birth does not declare it';
  throw new BadValue(`${missing} is unknown, because ${cause}`);
}
