import { keepAliveMsOf } from '../topics/clients/keep-alive.js';
import type { StreamPosition } from '../topics/clients/ports.js';
import { TopicConnection } from '../topics/clients/topic-connection.js';
import type { ShardContext } from '../topics/context.js';
import type { HeldTopics } from '../topics/streams/held-topics.js';
import { addClient, addUse } from './client-sums.js';
import { trafficOf } from './client-traffic.js';
import { summaryOf } from './connected-clients.js';
import { usesOf, verdictOn } from './connection-uses.js';
import { ANY_CLIENT, type ClientConnection, type ClientName, forEachConnection, hasName } from './matching-connections.js';
import { decideOnName } from './named-access.js';
import type { ClientSummary, ClientUse, ConnectionFacts } from './ports.js';

/** Connections, and uses, that one shard describes for one client. */
const CONNECTIONS_MAX = 100;
const USES_MAX = 500;
const POSITIONS_MAX = 10_000;

export interface ClientDetailsAsk extends ClientName {
  /** A stream for which the client's rights are wanted, or null. */
  readonly stream: HeldTopics | null;
}

/** Whether a client may do something, and which rule decides that, in words. */
export interface Permission {
  readonly isAllowed: boolean;
  readonly sentence: string;
}

/** The part of one client that this shard has. */
export interface ClientPart {
  summary: ClientSummary;
  readonly connections: ConnectionFacts[];
  readonly uses: Map<string, ClientUse>;
  hasMoreUses: boolean;
  /** The client ids under which consumer groups list the members of this client. */
  readonly memberNames: Set<string>;
  /** The rights on the stream that was asked about, once for each distinct answer: the connections may belong to several users. */
  readonly mayRead: Permission[];
  readonly mayWrite: Permission[];
  /** Its open consumers. */
  queues?: (readonly [queue: string, unacknowledged: number])[];
  positions?: StreamPosition[];
}

/** A part as a shard sends it. */
export type SentClientPart = Omit<ClientPart, 'uses'> & { readonly uses: readonly (readonly [key: string, use: ClientUse])[] };

/** @returns one part for each protocol that has a client of this name here. */
async function describeClient(context: ShardContext, ask: ClientDetailsAsk): Promise<readonly SentClientPart[]> {
  const parts = new Map<string, ClientPart>();
  await forEachConnection(context, ANY_CLIENT, (client) => {
    if (!hasName(client, ask)) return;
    const summary = summaryOf(context, client);
    const known = parts.get(summary.protocol);
    const part = known ?? emptyPart(summary);
    part.summary = addClient(known?.summary, summary);
    parts.set(summary.protocol, part);
    addConnection(context, part, client);
    if (ask.stream === null) return;
    addPermission(part.mayRead, decideOnName(context, client.identity, 'read-stream', ask.stream));
    addPermission(part.mayWrite, decideOnName(context, client.identity, 'write-stream', ask.stream));
  });
  return [...parts.values()].map((part) => ({ ...part, uses: [...part.uses] }));
}

function emptyPart(summary: ClientSummary): ClientPart {
  return {
    summary,
    connections: [],
    uses: new Map(),
    hasMoreUses: false,
    memberNames: new Set(),
    mayRead: [],
    mayWrite: [],
    queues: [],
    positions: [],
  };
}

function addConnection(context: ShardContext, part: ClientPart, client: ClientConnection): void {
  const { connection, identity } = client;
  const { activity, published } = connection;
  if (part.connections.length < CONNECTIONS_MAX) part.connections.push(factsOf(context, client));
  if (activity !== null && activity.usesOf('use-group').size > 0) part.memberNames.add(activity.memberName);
  part.hasMoreUses ||= activity?.isCut === true || published?.isCut === true;
  const held = new Map(part.queues);
  for (const consumer of activity?.consumers ?? []) {
    if (consumer.queue !== null) held.set(consumer.queue, (held.get(consumer.queue) ?? 0) + consumer.unacknowledged());
    else if (part.positions !== undefined && part.positions.length < POSITIONS_MAX) part.positions.push(...consumer.positions());
  }
  part.queues = [...held].slice(0, USES_MAX);
  const rights = context.rights.compile(identity);
  for (const use of usesOf(context, connection)) {
    if (part.uses.size >= USES_MAX) {
      part.hasMoreUses = true;
      return;
    }
    const hasRate = 'traffic' in use && use.action !== 'use-group' && use.action !== 'use-transaction';
    addUse(part.uses, {
      action: use.action,
      name: use.name,
      qos: 'qos' in use ? use.qos : null,
      messagesRate: hasRate ? use.traffic.messagesRate(context.nowMs) : null,
      lastAtMs: 'traffic' in use ? use.traffic.lastAtMs : null,
      access: verdictOn(context, client, rights, use),
    });
  }
}

function factsOf(context: ShardContext, { connection, identity }: ClientConnection): ConnectionFacts {
  const { port, listener, isEncrypted } = context.originOf(connection.id);
  const { messagesInRate, messagesOutRate, lastActivityAtMs } = trafficOf(context, connection);
  return {
    user: identity.user,
    address: identity.address,
    port,
    listener,
    isEncrypted,
    software: connection.software,
    shard: context.peers.self,
    connectedAtMs: connection.session?.claimedAtMs ?? connection.activity?.connectedAtMs ?? 0,
    lastActivityAtMs,
    keepAliveSeconds: connection instanceof TopicConnection ? Math.floor(keepAliveMsOf(connection.silenceTicksMax) / 1000) : 0,
    messagesInRate,
    messagesOutRate,
    outputBytes: context.transport.outputBytesOf(connection.id),
  };
}

function addPermission(known: Permission[], { verdict, sentence }: ReturnType<typeof decideOnName>): void {
  if (!known.some((permission) => permission.sentence === sentence)) known.push({ isAllowed: verdict === 'allow', sentence });
}

export const CLIENT_DETAIL_QUERIES = [{ name: 'client-details', on: 'all', isRepeatable: true, run: describeClient }] as const;
