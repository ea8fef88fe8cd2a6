import { quoted, Refusal } from './refusal.js';

/*
  RocketMQ's names may have `%` and `|` but no dot, and those of streams only the dot. The mapping is part of the data format:

    topic             stream
    orders            orders
    sensors|temp      sensors.temp
    test%orders       test..orders            unless `test` is a tenant
    %RETRY%billing    rocketmq.retry.billing
    %DLQ%billing      rocketmq.dlq.billing
*/

export const RETRY_PREFIX = '%RETRY%';
export const DEAD_LETTER_PREFIX = '%DLQ%';
/** Producers use the route of this topic for one that does not exist yet. */
export const TEMPLATE_TOPIC = 'TBW102';

const STREAM_PREFIXES: ReadonlyMap<string, string> = new Map([
  [RETRY_PREFIX, 'rocketmq.retry.'],
  [DEAD_LETTER_PREFIX, 'rocketmq.dlq.'],
]);
const PLAIN_TOPIC = /^[\w-]{1,127}$/;
const NAME = /^[\w%|-]{1,255}$/;
const TOPIC_LENGTH_MAX = 127;
const STREAM_LENGTH_MAX = 249;
const CHARACTERS = 'letters, digits, _, -, | and %';

/** `%RETRY%`, `%DLQ%`, or nothing. */
export function groupPrefixOf(topic: string): string {
  return topic.startsWith(RETRY_PREFIX) ? RETRY_PREFIX : topic.startsWith(DEAD_LETTER_PREFIX) ? DEAD_LETTER_PREFIX : '';
}

/** The namespace that a remoting client has written into the name of a topic or group; empty if there is none. */
export function namespaceIn(name: string): string {
  const from = groupPrefixOf(name).length;
  const end = name.indexOf('%', from);
  return end < 0 ? '' : name.slice(from, end);
}

export function withNamespace(namespace: string, name: string): string {
  if (namespace === '') return name;
  const prefix = groupPrefixOf(name);
  return `${prefix}${namespace}%${name.slice(prefix.length)}`;
}

export function withoutNamespace(namespace: string, name: string): string {
  if (namespace === '' || namespaceIn(name) !== namespace) return name;
  const prefix = groupPrefixOf(name);
  return prefix + name.slice(prefix.length + namespace.length + 1);
}

/** @returns null if no stream can have the topic. */
export function findStreamName(topic: string): string | null {
  if (PLAIN_TOPIC.test(topic)) return topic;
  const prefix = groupPrefixOf(topic);
  if (!NAME.test(topic) || topic === prefix || (prefix === '' && topic.length > TOPIC_LENGTH_MAX)) return null;
  const stream = (STREAM_PREFIXES.get(prefix) ?? '') + topic.slice(prefix.length).replaceAll('|', '.').replaceAll('%', '..');
  return stream.length <= STREAM_LENGTH_MAX && stream !== '.' && stream !== '..' && topicNameOf(stream) === topic ? stream : null;
}

export function streamNameOf(topic: string): string {
  const stream = findStreamName(topic);
  if (stream !== null) return stream;
  throw new Refusal('bad-topic', `topic ${quoted(topic)} is not valid: use 1 to ${TOPIC_LENGTH_MAX} ${CHARACTERS}, without || and |%`);
}

export function topicNameOf(stream: string): string {
  const [prefix, streamPrefix] = [...STREAM_PREFIXES].find(([, start]) => stream.startsWith(start)) ?? ['', ''];
  return prefix + stream.slice(streamPrefix.length).replaceAll('..', '%').replaceAll('.', '|');
}

/** A consumer group must be able to have a retry topic. */
export function checkGroupName(group: string): string {
  if (PLAIN_TOPIC.test(group) || findStreamName(RETRY_PREFIX + group) !== null) return group;
  throw new Refusal('bad-group', `group ${quoted(group)} is not valid: use 1 to 234 ${CHARACTERS}, without || and |%`);
}
