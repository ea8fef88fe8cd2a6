import * as z from 'zod';
import { EXIT } from '../command-line.js';
import { json } from './columns.js';
import { type Verb, verb } from './verb.js';

const ANY_ANSWER = z.looseObject({});

/** Any question of the HTTP API: one that is new needs no verb of its own. */
export const ASK_VERB: Verb = verb<object>({
  verb: 'ask',
  summary: 'Call any operation of the HTTP API, and print the answer as JSON',
  description:
    'Call any operation of the HTTP API and print the answer as JSON. GET /api/openapi.json lists them (operationId) with their fields.',
  args: ['<operation>', '[fields]'],
  options: [],
  examples: ['ask stream-list', `ask stream-list '{"match": "orders-*"}'`, `ask mqtt-slow-list '{"limit": 3}'`],
  faultOf: ([, fields]) =>
    fields === undefined || fieldsOf(fields) !== null ? null : 'the fields must be a JSON object, such as {"limit": 3}',
  run: async ({ node, terminal }, [question, fields]) => {
    const ask = fields === undefined ? {} : fieldsOf(fields);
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
