import { z } from 'zod';
import type { ClientFilter, ClientSummary, ClientUse, ConnectedSort, ConnectionFacts, UseAction } from '../../broker/operator/ports.js';
import { CLIENT_SORTS } from './mqtt-clients.js';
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

/* Connected clients of all protocols. A client is all connections of one protocol that have the same tenant and client id. */

export interface ConnectedClient extends ClientSummary {
  /** Only in lists of a cluster: the names of the nodes that have its connections. */
  readonly nodes?: readonly string[] | undefined;
}

const CLIENT: z.ZodType<ConnectedClient> = z.looseObject({
  clientId: z.string(),
  protocol: z.string(),
  tenant: z.string(),
  user: z.string(),
  address: z.string(),
  listener: z.string(),
  protocolVersion: z.string(),
  software: z.string(),
  connections: z.int(),
  hasOtherUsers: z.boolean(),
  hasOtherAddresses: z.boolean(),
  hasSession: z.boolean(),
  connectedAtMs: z.number(),
  lastActivityAtMs: z.number(),
  messagesInRate: z.number(),
  messagesOutRate: z.number(),
  bytesInRate: z.number(),
  bytesOutRate: z.number(),
  messagesIn: z.number(),
  messagesOut: z.number(),
  bytesIn: z.number(),
  bytesOut: z.number(),
  queued: z.int(),
  inFlight: z.int(),
  drops: z.number(),
  refused: z.number(),
  nodes: z.array(z.string()).optional(),
});

export interface ClientsAsk extends PageAsk, ClientFilter {
  readonly sort: ConnectedSort;
}

const pattern = (what: string): z.ZodType<string> => z.string().max(65_535).default('').describe(`${what}; * and ? are wildcards`);

export const CLIENTS: Question<ClientsAsk, CountedPage<ConnectedClient>> = {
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
};

export interface OneClientAsk {
  readonly clientId: string;
  readonly tenant: string;
  readonly protocol: string;
}

export const oneClientAsk: Readonly<Record<keyof OneClientAsk, z.ZodType<string>>> = {
  clientId: z.string().max(65_535).describe('Client id'),
  tenant: tenantAsk,
  protocol: z.string().max(32).default('').describe('Protocol, such as mqtt or kafka; needed only if several have this client id'),
};

/** A client's part in a consumer group, for one stream. */
export interface GroupAssignment {
  readonly group: string;
  /** Empty if the group has assigned no partition to the client. */
  readonly stream: string;
  readonly partitions: readonly number[];
  /** Records after the committed offsets of these partitions; null if none has a committed offset. */
  readonly lag: number | null;
}

/** The messages that a client has yet to process. The four parts add up to `total`. */
export interface ClientBacklog {
  readonly total: number;
  /** Counting stopped at a limit, so the true total is larger. */
  readonly isMore: boolean;
  /** Stored in streams for its session, and not yet loaded. */
  readonly stored: number;
  /** Loaded into memory, and not yet sent. */
  readonly queued: number;
  /** Sent, and not yet acknowledged. */
  readonly inFlight: number;
  /** The lag of the partitions that consumer groups have assigned to it. */
  readonly lag: number;
  /** The age of the oldest message that waits for its session; null if none waits. */
  readonly oldestMs: number | null;
}

export interface ClientDetails extends OneClientAsk {
  /** `offline`: it has a session and no connection. `unknown` is only answered with `allowUnknown`. */
  readonly state: 'connected' | 'offline' | 'unknown';
  /** Null unless it is connected. */
  readonly client: ConnectedClient | null;
  /** At most 100, oldest first. */
  readonly connections: readonly (ConnectionFacts & OnNode)[];
  readonly uses: readonly ClientUse[];
  /** It uses more topics or streams than `uses` has. */
  readonly hasMoreUses: boolean;
  readonly assignments: readonly GroupAssignment[];
  readonly backlog: ClientBacklog;
  /** `expirySeconds` is null if it never expires; `endsAtMs` is null unless the client is offline. */
  readonly session: { readonly expirySeconds: number | null; readonly endsAtMs: number | null } | null;
  /** Other protocols that have a connected client with this id. */
  readonly otherProtocols: readonly string[];
  readonly silent: readonly number[];
}

export const USE_ACTION: z.ZodType<UseAction> = z.enum([
  'publish',
  'subscribe',
  'write-stream',
  'read-stream',
  'use-group',
  'use-transaction',
]);

const CONNECTION: z.ZodType<ConnectionFacts & OnNode> = z.looseObject({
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
  keepAliveSeconds: z.number(),
  messagesInRate: z.number(),
  messagesOutRate: z.number(),
  outputBytes: z.number(),
});

const USE: z.ZodType<ClientUse> = z.looseObject({
  action: USE_ACTION,
  name: z.string(),
  qos: z.int().nullable(),
  messagesRate: z.number().nullable(),
  lastAtMs: z.number().nullable(),
  access: z.enum(['allow', 'partly', 'deny']),
});

export const CLIENT_DETAILS: Question<OneClientAsk & { readonly allowUnknown: boolean }, ClientDetails> = {
  name: 'client-show',
  summary: 'Shows a client of any protocol: its connections, rates, backlog, and what it writes and reads',
  asks: z.strictObject({
    ...oneClientAsk,
    allowUnknown: z.boolean().default(false).describe('Reports the state "unknown" instead of an error if there is no such client'),
  }),
  answers: z.looseObject({
    clientId: z.string(),
    tenant: z.string(),
    protocol: z.string(),
    state: z.enum(['connected', 'offline', 'unknown']),
    client: CLIENT.nullable(),
    connections: z.array(CONNECTION),
    uses: z.array(USE),
    hasMoreUses: z.boolean(),
    assignments: z.array(z.looseObject({ group: z.string(), stream: z.string(), partitions: z.array(z.int()), lag: z.int().nullable() })),
    backlog: z.looseObject({
      total: z.int(),
      isMore: z.boolean(),
      stored: z.int(),
      queued: z.int(),
      inFlight: z.int(),
      lag: z.int(),
      oldestMs: z.number().nullable(),
    }),
    session: z.looseObject({ expirySeconds: z.number().nullable(), endsAtMs: z.number().nullable() }).nullable(),
    otherProtocols: z.array(z.string()),
    silent: z.array(z.int()),
  }),
  http: { method: 'GET', path: '/clients/{clientId}' },
};

export interface DisconnectAsk extends OneClientAsk {
  readonly user: string;
  readonly address: string;
}

export const DISCONNECT: Question<DisconnectAsk, Done> = {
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
};
