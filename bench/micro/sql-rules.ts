import { jsonOf, parseJson } from '../../src/base/exact-json.js';
import { compileRule } from '../../src/rules/compile.js';
import type { RuleEnvironment, StoredRecord } from '../../src/rules/ports.js';
import type { MicroSuite, MicroTask } from './suite.js';

/* A rule with one condition and four fields on 107 bytes of JSON, and what the JSON alone costs. */

const OPERATIONS = 100;
const SQL = 'SELECT payload.device AS device, payload.temp AS temp, payload.hum AS hum, timestamp FROM "#" WHERE payload.temp > 20';
const READING = '{"device":"sensor-000123","temp":21.57,"hum":48.2,"battery":97,"ok":true,"ts":1896091200250,"site":"north"}';
const BYTES = Buffer.from(READING);
const WIDE_BYTES = Buffer.from(READING.replace('250', '250000001'));

const RECORD: StoredRecord = {
  stream: 'readings',
  topicId: 'readings',
  partition: 0,
  offset: 0,
  timestampMs: 1_896_091_200_250,
  topic: 'readings/123',
  key: null,
  value: BYTES,
  qos: 1,
  isRetained: false,
  expiresAtMs: 0,
  contentType: null,
  responseTopic: null,
  correlationData: null,
  userHeaders: [],
  origin: null,
  isEvent: false,
  republishers: [],
};

const ENVIRONMENT: RuleEnvironment = {
  schemas: { decodeRecord: () => undefined, decode: unused, encode: unused, decodeSparkplug: unused, encodeSparkplug: unused },
  memory: { get: unused, set: unused },
};

function unused(): never {
  throw new Error('the measured rule uses no schema');
}

function task(name: string, operation: () => unknown): MicroTask {
  const run = (): void => {
    for (let count = 0; count < OPERATIONS; count += 1) operation();
  };
  return { name, operations: OPERATIONS, run };
}

export const suite: MicroSuite = {
  name: 'sql-rules',
  open() {
    const rule = compileRule(SQL);
    const [row] = rule.run(RECORD, ENVIRONMENT);
    return [
      task('JSON.parse', () => JSON.parse(BYTES.toString())),
      task('exact JSON', () => parseJson(BYTES)),
      task('exact JSON with a 64-bit integer', () => parseJson(WIDE_BYTES)),
      task('the rule, with its JSON', () => rule.run(RECORD, ENVIRONMENT)),
      task('its row as JSON', () => jsonOf(row)),
    ];
  },
};
