import * as z from 'zod';
import type { QueueRow, TakenMessage } from '../../protocols/amqp/operator/ports.js';
import { DECLARED, flagAsk, inVhostFields, matchAsk, NAME_LENGTH_MAX, nameAsk, TABLE, tableAsk, userAsk, vhostAsk } from './amqp-fields.js';
import { type AskOf, DONE, defineQuestion, openObject, pageAsk, pageOf, tenantPatternAsk } from './question.js';
import { secret } from './secret-fields.js';

/* AMQP queues, and the messages in them. */

export type AmqpQueue = QueueRow;
export type AmqpMessage = TakenMessage;

const count = z.number().nullable();
const traffic = openObject({
  published: z.number(),
  delivered: z.number(),
  acknowledged: z.number(),
  redelivered: z.number().optional(),
}).nullable();
const queueRow = openObject({
  ...inVhostFields,
  name: z.string(),
  type: z.string(),
  isDurable: z.boolean(),
  isExclusive: z.boolean(),
  isAutoDelete: z.boolean(),
  arguments: TABLE,
  policy: z.string().nullable(),
  operatorPolicy: z.string().nullable(),
  effectivePolicy: TABLE.describe('The policy and the operator policy combined'),
  ready: count.describe('Ready messages; all counts are null if they were not requested or the leader did not answer'),
  readyBytes: count,
  unacknowledged: count,
  consumers: count,
  totals: traffic.describe('Message counters; null for a stream, and whenever `ready` is null'),
  rates: traffic.describe('Messages per second, as the average of the last ten seconds'),
  waitingDeadLetters: z.number().optional().describe('At-least-once dead letters that wait for a route or for room in their target'),
  unacknowledgedBytes: z.number().optional(),
  totalBytes: z.number().optional().describe('Size of all message bodies in the queue'),
  consumerUtilisation: z.number().optional().describe('Share of the last ten seconds in which consumers took messages at once'),
  headTimestamp: count.optional().describe('The timestamp property of the oldest message; null if it has none'),
});
const queueAsk = { tenant: vhostAsk, name: nameAsk('Name of the queue') };

export const AMQP_QUEUE_LIST = defineQuestion({
  name: 'amqp-queue-list',
  summary: 'Lists AMQP queues with their messages and consumers',
  asks: z.strictObject({
    ...pageAsk,
    tenant: tenantPatternAsk,
    match: matchAsk,
    sort: z.enum(['name', 'ready', 'unacknowledged', 'consumers']).default('name').describe('Order; the largest numbers come first'),
    hasCounts: flagAsk('Count messages and consumers', true),
  }),
  answers: pageOf(queueRow),
  http: { method: 'GET', path: '/amqp/queues' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type QueueListAsk = AskOf<typeof AMQP_QUEUE_LIST>;

export const AMQP_QUEUE_SHOW = defineQuestion({
  name: 'amqp-queue-show',
  summary: 'Shows one AMQP queue',
  asks: z.strictObject(queueAsk),
  answers: queueRow.extend({ stream: z.string().optional().describe('The stream, which is a Kafka topic, of a queue of the type stream') }),
  http: { method: 'GET', path: '/amqp/queues/{name}' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

export const AMQP_QUEUE_DECLARE = defineQuestion({
  name: 'amqp-queue-declare',
  summary: 'Creates an AMQP queue, unless an equal one exists',
  asks: z.strictObject({
    ...queueAsk,
    isDurable: flagAsk('Keep the queue over a restart', true),
    isAutoDelete: flagAsk('Delete the queue when its last consumer has gone'),
    arguments: tableAsk('Arguments such as x-queue-type and x-message-ttl'),
    user: userAsk,
  }),
  answers: DECLARED,
  http: { method: 'PUT', path: '/amqp/queues/{name}' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});

export const AMQP_QUEUE_DELETE = defineQuestion({
  name: 'amqp-queue-delete',
  summary: 'Deletes an AMQP queue with its messages',
  asks: z.strictObject({
    ...queueAsk,
    ifUnused: flagAsk('Refuse if the queue has consumers'),
    ifEmpty: flagAsk('Refuse if the queue has messages'),
    user: userAsk,
  }),
  answers: DONE,
  http: { method: 'DELETE', path: '/amqp/queues/{name}' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});

export const AMQP_QUEUE_PURGE = defineQuestion({
  name: 'amqp-queue-purge',
  summary: 'Removes the ready messages of an AMQP queue',
  asks: z.strictObject({ ...queueAsk, user: userAsk }),
  answers: DONE,
  http: { method: 'DELETE', path: '/amqp/queues/{name}/messages' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
});

export const AMQP_QUEUE_MOVE = defineQuestion({
  name: 'amqp-queue-move',
  summary: 'Moves ready messages to another AMQP queue, or returns dead letters to their queues',
  asks: z.strictObject({
    ...queueAsk,
    target: z
      .string()
      .max(NAME_LENGTH_MAX)
      .describe('Target queue; the empty name returns each dead letter to the queue that it came from'),
    count: z.int().min(1).nullable().default(null).describe('Maximum number of messages; null: all that are ready'),
  }),
  answers: openObject({
    moved: z.int(),
    remaining: z.int().describe('A request works for about a second. Repeat it with this count until that is 0 or there is an obstacle'),
    obstacle: z.string().nullable().describe('Why the remaining messages stay in their queue'),
  }),
  http: { method: 'POST', path: '/amqp/queues/{name}/move' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
});

const BASE64 = /^[A-Za-z0-9+/\s]*={0,2}$/;

export const AMQP_PUBLISH = defineQuestion({
  name: 'amqp-publish',
  summary: 'Publishes a message to an exchange, and waits until its queues have stored it',
  asks: z
    .strictObject({
      tenant: vhostAsk,
      exchange: z.string().max(NAME_LENGTH_MAX).default('').describe('Exchange; the default one routes by queue name'),
      routingKey: z.string().max(NAME_LENGTH_MAX).describe('Routing key'),
      payload: secret(z.string().describe('Body of the message')),
      encoding: z.enum(['text', 'base64']).default('text').describe('How the payload is written'),
      properties: secret(tableAsk('Properties such as content_type, priority and headers')),
      user: userAsk,
    })
    .refine(({ encoding, payload }) => encoding === 'text' || BASE64.test(payload.trimEnd()), {
      path: ['payload'],
      error: 'is not base64',
    }),
  answers: openObject({ text: z.string(), isRouted: z.boolean() }),
  http: { method: 'POST', path: '/amqp/publish' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
});

export const AMQP_TAKE = defineQuestion({
  name: 'amqp-take',
  summary: 'Takes messages from the head of an AMQP queue, and puts them back by default',
  asks: z.strictObject({
    ...queueAsk,
    count: z.int().min(0).default(1).describe('Maximum number of messages'),
    mode: z
      .enum(['requeue', 'requeue-failed', 'remove', 'reject'])
      .default('requeue')
      .describe('What becomes of them; requeue-failed counts towards the delivery limit, and reject makes dead letters'),
    encoding: z.enum(['auto', 'base64']).default('auto').describe('How payloads are written; auto uses text for valid UTF-8'),
    payloadBytesMax: z.int().min(0).nullable().default(null).describe('Cut each payload to this number of bytes'),
    user: userAsk,
  }),
  answers: openObject({
    messages: z.array(
      openObject({
        exchange: z.string(),
        routingKey: z.string(),
        isRedelivered: z.boolean(),
        remaining: z.number().describe('Messages that were still ready after this one'),
        properties: TABLE,
        bytes: z.number().describe('Size of the whole body, even if `payload` is truncated'),
        payload: z.string(),
        encoding: z.enum(['text', 'base64']),
      }),
    ),
  }),
  http: { method: 'POST', path: '/amqp/queues/{name}/take' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
});
