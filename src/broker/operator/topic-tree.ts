import { matchesGlob } from '../../base/glob.js';
import { routingName } from '../../base/tenant-names.js';
import type { ShardContext } from '../topics/context.js';
import { ANY_CLIENT, forEachConnection } from './matching-connections.js';
import type { TopicClient, TopicRates } from './ports.js';
import { forEachRecentTopic } from './topics.js';

/* The rates of topics on this shard: of MQTT topics from their routes, and of streams from the connections that write batches to them. */

/** Nodes of one tree level that a shard sends. The rest, with the lowest rates, are left out. */
const NODES_MAX = 10_000;
/** Clients that a shard names for one topic, in each direction. */
const CLIENTS_MAX = 50;

export interface TopicLevelAsk {
  readonly tenant: string;
  /** The levels above the wanted one, each followed by a slash; empty for the top. */
  readonly prefix: string;
  /** A pattern for whole topic names. If it is not empty, the matching topics are listed instead of a level. */
  readonly match: string;
}

/** A topic, with all topics below it. */
export interface TopicNode {
  messagesRate: number;
  bytesRate: number;
  lastAtMs: number;
  /** The name is a topic itself, not only a level of others. */
  isTopic: boolean;
  hasChildren: boolean;
}

export interface TopicLevel {
  readonly nodes: readonly (readonly [name: string, node: TopicNode])[];
  readonly isCut: boolean;
}

async function listTopicLevel(context: ShardContext, ask: TopicLevelAsk): Promise<TopicLevel> {
  const { tenant, prefix, match } = ask;
  const nodes = new Map<string, TopicNode>();
  const add = (topic: string, messagesRate: number, bytesRate: number, lastAtMs: number): void => {
    const name = nodeNameOf(topic, prefix, match);
    if (name !== null) addNode(nodes, name, { messagesRate, bytesRate, lastAtMs, isTopic: name === topic, hasChildren: name !== topic });
  };
  await forEachRecentTopic(context, tenant, (topic, lastAtMs, rates) => add(topic, rates.messages, rates.bytes, lastAtMs));
  await forEachConnection(context, ANY_CLIENT, ({ connection, identity }) => {
    if (identity.tenant !== tenant) return;
    for (const kind of ['write-stream', 'publish'] as const)
      for (const [name, { traffic }] of connection.activity?.usesOf(kind) ?? [])
        add(name, traffic.messagesRate(context.nowMs), traffic.bytesRate(context.nowMs), traffic.lastAtMs);
  });
  const all = [...nodes];
  if (all.length <= NODES_MAX) return { nodes: all, isCut: false };
  return { nodes: all.sort((left, right) => right[1].messagesRate - left[1].messagesRate).slice(0, NODES_MAX), isCut: true };
}

/** @returns the node of the wanted level that has the topic, or null if the topic is elsewhere in the tree. */
export function nodeNameOf(topic: string, prefix: string, match: string): string | null {
  if (!topic.startsWith(prefix)) return null;
  if (match !== '') return matchesGlob(match, topic) ? topic : null;
  const end = topic.indexOf('/', prefix.length);
  return end < 0 ? topic : topic.slice(0, end);
}

export function addNode(nodes: Map<string, TopicNode>, name: string, part: TopicNode): void {
  const sum = nodes.get(name);
  if (sum === undefined) {
    nodes.set(name, part);
    return;
  }
  sum.messagesRate += part.messagesRate;
  sum.bytesRate += part.bytesRate;
  sum.lastAtMs = Math.max(sum.lastAtMs, part.lastAtMs);
  sum.isTopic ||= part.isTopic;
  sum.hasChildren ||= part.hasChildren;
}

export interface TopicUseAsk {
  readonly tenant: string;
  readonly topic: string;
  /** The stream that has the topic's name, whose producers and consumers count as those of the topic. Empty if there is none. */
  readonly stream: string;
}

export interface TopicUse extends TopicRates {
  /** The number of the stream to which a publish to the topic goes; null if the tenant has none. */
  readonly streamId: number | null;
  readonly storesQos0: boolean;
  readonly keyIsTopic: boolean;
  readonly writers: readonly TopicClient[];
  /** Clients that read the stream by offset. Subscriptions are listed elsewhere. */
  readonly readers: readonly TopicClient[];
}

async function describeTopic(context: ShardContext, { tenant, topic, stream }: TopicUseAsk): Promise<TopicUse> {
  const rates = { messagesRate: 0, bytesRate: 0, lastAtMs: 0 };
  const add = (messagesRate: number, bytesRate: number, lastAtMs: number): void => {
    rates.messagesRate += messagesRate;
    rates.bytesRate += bytesRate;
    rates.lastAtMs = Math.max(rates.lastAtMs, lastAtMs);
  };
  await forEachRecentTopic(context, tenant, (name, lastAtMs, rates) => {
    if (name === topic) add(rates.messages, rates.bytes, lastAtMs);
  });
  const writers: TopicClient[] = [];
  const readers: TopicClient[] = [];
  await forEachConnection(context, ANY_CLIENT, ({ connection, identity, clientId }) => {
    if (identity.tenant !== tenant) return;
    const { protocol, activity, published } = connection;
    const written = (activity?.usesOf('write-stream').get(stream) ?? activity?.usesOf('publish').get(topic))?.traffic;
    const read = activity?.usesOf('read-stream').get(stream)?.traffic;
    if (written !== undefined) add(written.messagesRate(context.nowMs), written.bytesRate(context.nowMs), written.lastAtMs);
    if (writers.length < CLIENTS_MAX && (written !== undefined || published?.has(topic) === true))
      writers.push({ clientId, protocol, messagesRate: written?.messagesRate(context.nowMs) ?? null });
    if (readers.length < CLIENTS_MAX && read !== undefined)
      readers.push({ clientId, protocol, messagesRate: read.messagesRate(context.nowMs) });
  });
  const { log } = context.broker.compileRoute(routingName(tenant, topic));
  return {
    ...rates,
    streamId: log?.stream ?? null,
    storesQos0: log?.takesQos0 ?? false,
    keyIsTopic: log?.keyIsTopic ?? false,
    writers,
    readers,
  };
}

export const TOPIC_TREE_QUERIES = [
  { name: 'topic-level', on: 'all', isRepeatable: true, run: listTopicLevel },
  { name: 'topic-use', on: 'all', isRepeatable: true, run: describeTopic },
] as const;
