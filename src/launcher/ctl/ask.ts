import { Option } from 'commander';
import * as z from 'zod';
import { BrokerError } from '../../base/errors.js';
import { EXIT } from '../command-line.js';
import { json } from './columns.js';
import { fileText } from './password-file.js';
import { type Verb, verb } from './verb.js';

const ANY_ANSWER = z.looseObject({});
const NOT_AN_OBJECT = 'the fields must be a JSON object, such as {"limit": 3}';

/** Any question of the HTTP API: one that is new needs no verb of its own. */
export const ASK_VERB: Verb = verb<{ readonly fieldsFile?: string }>({
  verb: 'ask',
  summary: 'Call any operation of the HTTP API, and print the answer as JSON',
  description:
    'Call any operation of the HTTP API and print the answer as JSON. GET /api/openapi.json lists them (operationId) with their fields.',
  args: ['<operation>', '[fields]'],
  options: [new Option('--fields-file <file>', 'file with the fields, for those that are secret; - reads standard input')],
  examples: ['ask stream-list', `ask stream-list '{"match": "orders-*"}'`, `ask mqtt-slow-list '{"limit": 3}'`],
  faultOf: ([, fields], { fieldsFile }) => {
    if (fields !== undefined && fieldsFile !== undefined) return 'pass either the fields or --fields-file';
    return fields === undefined || fieldsOf(fields) !== null ? null : NOT_AN_OBJECT;
  },
  run: async ({ node, terminal }, [question, fields = '{}'], { fieldsFile }) => {
    const ask = fieldsOf(fieldsFile === undefined ? fields : fileText(fieldsFile));
    if (ask === null) throw new BrokerError('RMQ-1036', `(${NOT_AN_OBJECT})`);
    await terminal.out(json(await node.ask({ verb: 'ask', question, ask }, ANY_ANSWER)));
    return EXIT.ok;
  },
});

function fieldsOf(text: string): object | null {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && !Array.isArray(value) ? value : null;
  } catch {
    return null; // The fault says what is expected.
  }
}
