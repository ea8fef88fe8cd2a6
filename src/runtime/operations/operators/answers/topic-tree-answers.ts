import {
  TOPIC_DETAILS,
  TOPIC_TREE,
  type TopicAsk,
  type TopicDetails,
  type TopicTreeAsk,
  type TopicTreePage,
} from '../../../../admin/questions/topics.js';
import { BrokerError } from '../../../../base/errors.js';
import { FirstKeys } from '../../../../broker/operator/first-keys.js';
import type { TopicClient } from '../../../../broker/operator/ports.js';
import { addNode, nodeNameOf, type TopicNode } from '../../../../broker/operator/topic-tree.js';
import { isTopicName } from '../../../../broker/topics/names/topic-syntax.js';
import { dottedName } from '../../../../broker/topics/streams/topic-name.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { cursorInOrder, placeInOrder } from './pages.js';

const CLIENTS_MAX = 50;

async function listTopics(node: AskedNode, { after, limit, sort, ...ask }: TopicTreeAsk): Promise<TopicTreePage> {
  const place = placeInOrder(after, sort === 'name');
  const { bodies, silent } = await node.askAll('topic-level', ask);
  const nodes = new Map<string, TopicNode>();
  for (const [, level] of bodies) for (const [name, part] of level.nodes) addNode(nodes, name, part);
  const streams = new Set<string>();
  for (const { tenant, name, origin, filters } of node.streams.all) {
    if (tenant !== ask.tenant) continue;
    streams.add(name);
    // A stream that collects MQTT topics is represented by those, unless a client writes to it directly.
    if (origin !== 'system' && filters.length === 0 && nodeNameOf(name, ask.prefix, ask.match) !== null)
      addNode(nodes, name, { messagesRate: 0, bytesRate: 0, lastAtMs: 0, isTopic: true, hasChildren: false });
  }
  const rankOf = (topic: string): number => (sort === 'name' ? 0 : (nodes.get(topic)?.[sort] ?? 0));
  // The key has a first character, because a level may be empty and a page begins after the empty key.
  const first = new FirstKeys(place.after, limit, place.afterValue);
  for (const topic of nodes.keys()) first.offer(`/${topic}`, rankOf(topic));
  const items = first.keys.flatMap((key) => {
    const topic = key.slice(1);
    const sums = nodes.get(topic);
    return sums === undefined ? [] : [{ topic, ...sums, isStream: streams.has(topic) && sums.isTopic }];
  });
  const last = first.keys.at(-1);
  return {
    items,
    next: first.isCut && last !== undefined ? cursorInOrder(rankOf(last.slice(1)), last) : null,
    total: nodes.size,
    isCut: bodies.some(([, { isCut }]) => isCut),
    silent,
  };
}

export async function showTopic(node: AskedNode, { tenant, topic }: TopicAsk): Promise<TopicDetails> {
  if (!isTopicName(topic)) throw new BrokerError('RMQ-1036', '(topic: must not contain the wildcards + and #)');
  const named = [topic, dottedName(topic)].find((name) => name !== null && node.catalogue.get('stream', { tenant, name }) !== null) ?? '';
  const { bodies, silent } = await node.askAll('topic-use', { tenant, topic, stream: named });
  const parts = bodies.map(([, part]) => part);
  const { streamId = null, storesQos0 = false, keyIsTopic = false } = parts.at(0) ?? {};
  const routed = streamId === null ? null : (node.catalogue.streamOfId(streamId)?.name ?? null);
  // A Kafka topic is the stream of exactly its name, even if a filter sends MQTT messages of that name elsewhere.
  const stream = named === topic ? named : routed;
  return {
    topic,
    tenant,
    messagesRate: parts.reduce((sum, { messagesRate }) => sum + messagesRate, 0),
    bytesRate: parts.reduce((sum, { bytesRate }) => sum + bytesRate, 0),
    lastAtMs: Math.max(0, ...parts.map(({ lastAtMs }) => lastAtMs)),
    stream,
    isStream: stream === named,
    storesQos0,
    keyIsTopic,
    writers: joinClients(parts.flatMap(({ writers }) => writers)),
    readers: joinClients(parts.flatMap(({ readers }) => readers)),
    silent,
  };
}

/** Adds up the connections of each client, and keeps the busiest clients. */
function joinClients(parts: readonly TopicClient[]): TopicClient[] {
  const clients = new Map<string, TopicClient>();
  for (const part of parts) {
    const key = `${part.protocol} ${part.clientId}`;
    const before = clients.get(key)?.messagesRate ?? null;
    clients.set(key, before === null ? part : { ...part, messagesRate: before + (part.messagesRate ?? 0) });
  }
  return [...clients.values()]
    .sort((left, right) => (right.messagesRate ?? 0) - (left.messagesRate ?? 0) || (left.clientId < right.clientId ? -1 : 1))
    .slice(0, CLIENTS_MAX);
}

export const TOPIC_TREE_ANSWERS: readonly Answerer[] = [answerer(TOPIC_TREE, listTopics), answerer(TOPIC_DETAILS, showTopic)];
