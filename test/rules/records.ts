import type { Fields, Value } from '../../src/base/values.js';
import { compileRule } from '../../src/rules/compile.js';
import type { DecoderMemory, RuleEnvironment, RuleSchemas, StoredRecord } from '../../src/rules/ports.js';
import { decodeSparkplug, encodeSparkplug } from '../../src/schemas/sparkplug/sparkplug.js';

export function recordOf(payload: string | Uint8Array, changes: Partial<StoredRecord> = {}): StoredRecord {
  return {
    stream: 'plant',
    topicId: 'f00d',
    partition: 2,
    offset: 41,
    timestampMs: Date.parse('2030-01-31T12:00:00.250Z'),
    topic: 'plant/7/oven',
    key: null,
    value: Buffer.from(payload),
    qos: 1,
    isRetained: false,
    contentType: null,
    responseTopic: null,
    correlationData: null,
    userHeaders: [],
    origin: null,
    isEvent: false,
    expiresAtMs: 0,
    republishers: [],
    ...changes,
  };
}

export function memoryOf(texts: Map<string, string> = new Map()): DecoderMemory {
  return { get: (key) => texts.get(key), set: (key, text) => (text === null ? texts.delete(key) : texts.set(key, text)) };
}

export function environmentOf(schemas: Partial<RuleSchemas> = {}): RuleEnvironment {
  const missing = (): never => {
    throw new Error('there is no such subject');
  };
  return {
    schemas: { decode: missing, encode: missing, decodeRecord: () => undefined, decodeSparkplug, encodeSparkplug, ...schemas },
    memory: memoryOf(),
  };
}

export function rowsOf(sql: string, payload: string | Uint8Array = '{}', changes: Partial<StoredRecord> = {}): readonly Fields[] {
  return compileRule(sql).run(recordOf(payload, changes), environmentOf());
}

export function resultOf(expression: string, payload: string | Uint8Array = '{}'): Value {
  return rowsOf(`SELECT ${expression} AS result FROM "#"`, payload)[0].result;
}
