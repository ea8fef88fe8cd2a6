import { z } from 'zod';
import type { ClientFacts, ClientSort } from '../../broker/operator/ports.js';
import {
  type CountedPage,
  countedPageOf,
  DONE,
  type Done,
  nodeField,
  type OnNode,
  type PageAsk,
  pageAsk,
  type Question,
  tenantAsk,
  tenantPatternAsk,
} from './question.js';

/* Clients that are connected over MQTT. */

export interface ClientRow extends Omit<ClientFacts, 'key'>, OnNode {
  readonly shard: number;
}

export const CLIENT_ROW: z.ZodType<ClientRow> = z.looseObject({
  clientId: z.string(),
  tenant: z.string(),
  user: z.string(),
  address: z.string(),
  port: z.int(),
  listener: z.string(),
  version: z.int(),
  connectedAtMs: z.number(),
  keepAliveSeconds: z.number(),
  expirySeconds: z.number().nullable(),
  subscriptions: z.int(),
  queued: z.int(),
  inFlight: z.int(),
  outputBytes: z.number(),
  isCongested: z.boolean(),
  messagesIn: z.number(),
  messagesOut: z.number(),
  bytesIn: z.number(),
  bytesOut: z.number(),
  drops: z.number(),
  lastActivityAtMs: z.number(),
  messagesInRate: z.number(),
  messagesOutRate: z.number(),
  bytesInRate: z.number(),
  bytesOutRate: z.number(),
  shard: z.int(),
  node: nodeField,
});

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

/** What a client must be like to be listed. Empty: anything. */
export interface ClientListAsk extends PageAsk {
  readonly match: string;
  readonly user: string;
  readonly address: string;
  readonly tenant: string;
  readonly listener: string;
  readonly sort: ClientSort;
}

const pattern = (what: string): z.ZodType<string> => z.string().max(65_535).default('').describe(`${what}; * and ? are wildcards`);

export const CLIENT_LIST: Question<ClientListAsk, CountedPage<ClientRow>> = {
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
};

export interface ClientAsk {
  readonly clientId: string;
  readonly tenant: string;
}

const clientAsk: z.ZodType<ClientAsk> = z.strictObject({ clientId: z.string().max(65_535).describe('Client id'), tenant: tenantAsk });

export const CLIENT_SHOW: Question<ClientAsk, { readonly client: ClientRow }> = {
  name: 'mqtt-client-show',
  summary: 'Shows a connected MQTT client',
  asks: clientAsk,
  answers: z.looseObject({ client: CLIENT_ROW }),
  http: { method: 'GET', path: '/mqtt/clients/{clientId}' },
};

export const CLIENT_DISCONNECT: Question<ClientAsk, Done> = {
  name: 'mqtt-client-disconnect',
  summary: 'Closes the connection of an MQTT client; its session stays until it expires',
  asks: clientAsk,
  answers: DONE,
  http: { method: 'DELETE', path: '/mqtt/clients/{clientId}' },
};
