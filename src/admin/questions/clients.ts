import * as z from 'zod';
import type { Defaulted, Infer, InferFields } from '../../settings/infer.js';
import { CLIENT_SORTS } from './mqtt-clients.js';
import { excessField } from './mqtt-sessions.js';
import {
  type AnswerOf,
  type AskOf,
  countedPageOf,
  DONE,
  defineQuestion,
  nodeField,
  openObject,
  pageAsk,
  silentField,
  tenantAsk,
  tenantPatternAsk,
} from './question.js';

/* Connected clients of all protocols. A client is all connections of one protocol that have the same tenant and client id. */

const CLIENT = openObject({
  clientId: z.string(),
  protocol: z.string(),
  tenant: z.string(),
  user: z.string().describe('Empty if anonymous. User, address, listener, version and software are those of the oldest connection'),
  address: z.string(),
  listener: z.string(),
  protocolVersion: z.string(),
  software: z.string(),
  connections: z.int(),
  isUnnamed: z.boolean().optional().describe('The connection has no name, so `clientId` is its address and port'),
  hasOtherUsers: z.boolean(),
  hasOtherAddresses: z.boolean(),
  hasSession: z.boolean().describe('Whether the broker pushes messages to the client; if not, `queued`, `inFlight` and `drops` are 0'),
  connectedAtMs: z.number(),
  lastActivityAtMs: z.number().describe('When the client last sent anything, in milliseconds since the epoch, accurate to 100 ms'),
  messagesInRate: z.number(),
  messagesOutRate: z.number(),
  bytesInRate: z.number(),
  bytesOutRate: z.number(),
  messagesIn: z.number(),
  messagesOut: z.number(),
  bytesIn: z.number(),
  bytesOut: z.number(),
  queued: z.int().describe('Messages that wait in memory for the client'),
  inFlight: z.int(),
  drops: z.number().describe('Messages for the client that were dropped'),
  refused: z.number().describe('Refused messages from the client: MQTT publishes for any reason, and records for lack of rights'),
  nodes: z.array(z.string()).optional().describe('Only in lists of a cluster: the names of the nodes that have its connections'),
});
export type ConnectedClient = Infer<typeof CLIENT>;

const pattern = (what: string): Defaulted<string> => z.string().max(65_535).default('').describe(`${what}; * and ? are wildcards`);

export const CLIENTS = defineQuestion({
  name: 'client-list',
  summary: 'Lists the connected clients of all protocols, with their rates',
  asks: z.strictObject({
    ...pageAsk,
    match: pattern('Only clients with this client id'),
    protocol: pattern('Only clients of this protocol, such as mqtt or kafka'),
    user: pattern('Only connections of this user'),
    address: pattern('Only connections from this IP address'),
    tenant: tenantPatternAsk,
    listener: pattern('Only connections to this listener'),
    sort: z
      .enum([...CLIENT_SORTS, 'refused'])
      .default('name')
      .describe('Sorts by this value, largest first; name sorts by tenant and client id'),
  }),
  answers: countedPageOf(CLIENT),
  http: { method: 'GET', path: '/clients' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type ClientsAsk = AskOf<typeof CLIENTS>;

export const oneClientAsk = {
  clientId: z.string().max(65_535).describe('Client id'),
  tenant: tenantAsk,
  protocol: z.string().max(32).default('').describe('Protocol, such as mqtt or kafka; needed only if several have this client id'),
};
export type OneClientAsk = InferFields<typeof oneClientAsk>;

export const USE_ACTION = z.enum([
  'publish',
  'subscribe',
  'write-stream',
  'read-stream',
  'use-group',
  'use-transaction',
  'write-exchange',
  'read-queue',
]);

const CONNECTION = openObject({
  user: z.string(),
  address: z.string(),
  port: z.int(),
  listener: z.string(),
  isEncrypted: z.boolean(),
  software: z.string(),
  shard: z.int(),
  node: nodeField,
  connectedAtMs: z.number(),
  lastActivityAtMs: z.number(),
  keepAliveSeconds: z.number().describe('Keep-alive interval; 0 if the client has none'),
  messagesInRate: z.number(),
  messagesOutRate: z.number(),
  outputBytes: z.number().describe('Bytes waiting to be written to the socket'),
});

const USE = openObject({
  action: USE_ACTION,
  name: z.string().describe('The topic, topic filter, stream, exchange, queue, consumer group or transactional id'),
  qos: z.int().nullable().describe('QoS of a publish or subscription; null for other actions'),
  messagesRate: z.number().nullable().describe('Messages per second for a stream, exchange or queue; null for other resources'),
  lastAtMs: z.number().nullable().describe('Time of the latest use; null for publishes and subscriptions'),
  access: z.enum(['allow', 'partly', 'deny']).describe('The decision of the current access rules on this use'),
});

const groupAssignment = openObject({
  group: z.string(),
  stream: z.string().describe('Name of the stream; empty if the consumer group has assigned no partition to the client'),
  partitions: z.array(z.int()),
  lag: z.int().nullable().describe('Records after the committed offsets of these partitions; null if none has a committed offset'),
});
/** A client's part in a consumer group, for one stream. */
export type GroupAssignment = Infer<typeof groupAssignment>;

const consumedQueue = openObject({
  name: z.string(),
  isStream: z.boolean(),
  ready: z.int().nullable().describe('Messages that wait for delivery, which other consumers of a queue may get instead; null if unknown'),
  unacknowledged: z.int().describe('Messages of a queue that this client holds'),
});
export type ConsumedQueue = Infer<typeof consumedQueue>;

const clientBacklog = openObject({
  total: z.int().describe('Sum of `stored`, `queued`, `inFlight` and `lag`'),
  isMore: z.boolean().describe('Counting stopped at a limit, so the true total is larger'),
  stored: z.int().describe('Messages stored in streams for the session and not yet loaded'),
  queued: z.int().describe('Messages loaded into memory and not yet sent'),
  inFlight: z.int().describe('Messages sent and not yet acknowledged'),
  lag: z.int().describe('Lag of the partitions that consumer groups have assigned to the client, and ready messages of its queues'),
  oldestMs: z.number().nullable().describe('The age of the oldest message that waits for its session; null if none waits'),
});
/** The messages that a client has yet to process. The four parts add up to `total`. */
export type ClientBacklog = Infer<typeof clientBacklog>;

export const CLIENT_DETAILS = defineQuestion({
  name: 'client-show',
  summary: 'Shows a client of any protocol: its connections, rates, backlog, and what it writes and reads',
  asks: z.strictObject({
    ...oneClientAsk,
    allowUnknown: z.boolean().default(false).describe('Reports the state "unknown" instead of an error if there is no such client'),
  }),
  answers: openObject({
    clientId: z.string(),
    tenant: z.string(),
    protocol: z.string(),
    state: z
      .enum(['connected', 'offline', 'unknown'])
      .describe('`offline`: a session without a connection; `unknown` needs `allowUnknown`'),
    client: CLIENT.nullable().describe('Summary of the client; null unless it is connected'),
    connections: z.array(CONNECTION).describe('Up to 100 connections, oldest first'),
    uses: z.array(USE),
    hasMoreUses: z.boolean().describe('The client uses more topics or streams than `uses` lists'),
    assignments: z.array(groupAssignment),
    queues: z.array(consumedQueue).optional().describe('The queues and streams that an AMQP client consumes'),
    backlog: clientBacklog,
    session: openObject({ expirySeconds: z.number().nullable(), endsAtMs: z.number().nullable(), excess: excessField })
      .nullable()
      .describe('The session; `expirySeconds` is null if it never expires, and `endsAtMs` unless the client is offline'),
    otherProtocols: z.array(z.string()).describe('Other protocols that have a connected client with this id'),
    silent: silentField,
  }),
  http: { method: 'GET', path: '/clients/{clientId}' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type ClientDetails = AnswerOf<typeof CLIENT_DETAILS>;

export const DISCONNECT = defineQuestion({
  name: 'client-disconnect',
  summary: 'Closes all connections of a client; most clients reconnect at once unless they are banned',
  asks: z.strictObject({
    ...oneClientAsk,
    protocol: z.string().max(32).default('').describe('Only connections of this protocol, such as mqtt or kafka'),
    user: pattern('Only connections of this user'),
    address: pattern('Only connections from this IP address'),
  }),
  answers: DONE,
  http: { method: 'DELETE', path: '/clients/{clientId}' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
});
export type DisconnectAsk = AskOf<typeof DISCONNECT>;
