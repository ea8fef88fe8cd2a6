import * as z from 'zod';
import type { ClientSort } from '../../broker/operator/ports.js';
import type { Defaulted, Infer } from '../../settings/infer.js';
import {
  type AskOf,
  countedPageOf,
  DONE,
  defineQuestion,
  nodeField,
  openObject,
  pageAsk,
  tenantAsk,
  tenantPatternAsk,
} from './question.js';

/* Clients that are connected over MQTT. */

export const CLIENT_ROW = openObject({
  clientId: z.string(),
  tenant: z.string(),
  user: z.string().describe('User name; empty for an anonymous client'),
  address: z.string(),
  port: z.int(),
  listener: z.string().describe('Name of the listener in the settings, such as `mqtt.tcp`'),
  version: z.int().describe('Protocol level; 3: MQTT 3.1, 4: MQTT 3.1.1, 5: MQTT 5.0'),
  connectedAtMs: z.number().describe('When the client connected, in milliseconds since the epoch'),
  keepAliveSeconds: z.number().describe('Keep-alive interval; 0 if the client has none'),
  expirySeconds: z.number().nullable().describe('Session expiry interval; null if the session never expires'),
  subscriptions: z.int(),
  queued: z.int().describe('Messages that wait in memory'),
  inFlight: z.int(),
  outputBytes: z.number().describe('Bytes waiting to be written to the socket'),
  isCongested: z.boolean().describe('The client reads more slowly than the broker sends'),
  messagesIn: z.number(),
  messagesOut: z.number(),
  bytesIn: z.number(),
  bytesOut: z.number(),
  drops: z.number().describe('Messages for the session that were dropped'),
  lastActivityAtMs: z.number().describe('When the client last sent anything, in milliseconds since the epoch, accurate to 100 ms'),
  messagesInRate: z.number(),
  messagesOutRate: z.number(),
  bytesInRate: z.number(),
  bytesOutRate: z.number(),
  shard: z.int(),
  node: nodeField,
});
export type ClientRow = Infer<typeof CLIENT_ROW>;

export const CLIENT_SORTS: readonly ClientSort[] = [
  'name',
  'messagesInRate',
  'messagesOutRate',
  'bytesInRate',
  'bytesOutRate',
  'queued',
  'inFlight',
  'drops',
  'connectedAtMs',
];

const pattern = (what: string): Defaulted<string> => z.string().max(65_535).default('').describe(`${what}; * and ? are wildcards`);

export const CLIENT_LIST = defineQuestion({
  name: 'mqtt-client-list',
  summary: 'Lists the connected MQTT clients',
  asks: z.strictObject({
    ...pageAsk,
    match: pattern('Only clients with this client id'),
    user: pattern('Only clients of this user'),
    address: pattern('Only clients from this IP address'),
    tenant: tenantPatternAsk,
    listener: pattern('Only clients of this listener'),
    sort: z.enum(CLIENT_SORTS).default('name').describe('Sorts by this value, largest first; name sorts by tenant and client id'),
  }),
  answers: countedPageOf(CLIENT_ROW),
  http: { method: 'GET', path: '/mqtt/clients' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type ClientListAsk = AskOf<typeof CLIENT_LIST>;

const clientAsk = z.strictObject({ clientId: z.string().max(65_535).describe('Client id'), tenant: tenantAsk });
export type ClientAsk = Infer<typeof clientAsk>;

export const CLIENT_SHOW = defineQuestion({
  name: 'mqtt-client-show',
  summary: 'Shows a connected MQTT client',
  asks: clientAsk,
  answers: openObject({ client: CLIENT_ROW }),
  http: { method: 'GET', path: '/mqtt/clients/{clientId}' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

export const CLIENT_DISCONNECT = defineQuestion({
  name: 'mqtt-client-disconnect',
  summary: 'Closes the connection of an MQTT client; its session stays until it expires',
  asks: clientAsk,
  answers: DONE,
  http: { method: 'DELETE', path: '/mqtt/clients/{clientId}' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
});
