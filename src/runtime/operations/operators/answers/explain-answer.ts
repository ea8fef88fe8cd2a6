import { CLIENT_EXPLAIN, EXPLAIN, type ExplainAnswer, type ExplainAsk } from '../../../../admin/questions/mqtt-explain.js';
import { BrokerError } from '../../../../base/errors.js';
import { isTopicName } from '../../../../broker/topics/names/topic-syntax.js';
import type { BanFacts } from '../../../../broker/topics/observe/absence-findings.js';
import type { Explanation } from '../../../../broker/topics/observe/explain.js';
import { findingsOf } from '../../../../broker/topics/observe/findings.js';
import { publisherFindings } from '../../../../broker/topics/observe/publisher-findings.js';
import type { RefusedTopic } from '../../../../broker/topics/observe/refused-topics.js';
import type { TurnedAway } from '../../../../broker/topics/observe/turned-away.js';
import type { StreamDefinition } from '../../../../broker/topics/streams/definition.js';
import { heldTopics } from '../../../../broker/topics/streams/held-topics.js';
import { isStreamName } from '../../../../broker/topics/streams/topic-name.js';
import { findStreamName } from '../../../../protocols/rocketmq/model/names.js';
import { SINK_EXPLAIN_ANSWER } from '../connectors/sink-explain-answer.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { findClients } from './client-parts.js';
import { explainAmqpClient } from './explain-amqp.js';
import { explainStreamClient } from './explain-stream.js';
import { MESSAGE_EXPLAIN_ANSWER } from './message-explain-answer.js';
import { findSharedDrops } from './shared-drops.js';

/** @param protocol empty for any; a client with a session is then preferred. */
async function explain(node: AskedNode, ask: ExplainAsk, protocol: string): Promise<ExplainAnswer> {
  if (!isTopicName(ask.topic)) throw new BrokerError('RMQ-1036', '(topic: a topic has no wildcards)');
  const { bodies, silent } = await node.askAll('explain', ask);
  const wantsSession = protocol === '' || protocol === 'mqtt';
  const holder = bodies.find(([, { session }]) => wantsSession && session !== null);
  const known = holder ?? bodies.at(0);
  if (known === undefined) throw new BrokerError('RMQ-1024', '(no shard answers)');
  const [shard, { log, rewritten, now }] = known;
  const { session = null, publisher = null } = holder?.[1] ?? {};
  const explanations = bodies.map(([, explanation]) => explanation);
  const events = explanations.flatMap((explanation) => explanation.events).sort((left, right) => left.atMs - right.atMs);
  const isRetained = explanations.some((explanation) => explanation.isRetained);
  const facts = { isRetained, events, silent };
  const ofStreams = session === null ? await explainWithoutSession(node, ask, protocol, log?.stream ?? null) : null;
  if (ofStreams !== null) return { ...ofStreams, ...facts, shard: null, session: null };
  // The client may be on the shard that did not answer.
  if (session === null && silent.length > 0)
    throw new BrokerError('RMQ-1024', `(${node.shards.silenceText(silent)}; no other shard has a session of "${ask.clientId}")`);
  const absence = {
    ban: banOf(node, ask.tenant, explanations),
    turnedAway: turnedAwayOf(explanations),
    connectedAtMs: session?.claimedAtMs ?? events.findLast(({ kind }) => kind === 'connected')?.atMs ?? 0,
  };
  const stored = log === null ? null : { ...log, stream: node.catalogue.streamOfId(log.stream)?.name ?? String(log.stream) };
  const membersOf = (filter: string): number => {
    const groups = explanations.flatMap(({ shared }) => shared.filter((group) => group.filter === filter));
    return groups.reduce((sum, { members }) => sum + members, 0);
  };
  const shared = await findSharedDrops(node, ask.tenant, session?.matching.map(({ filter }) => filter) ?? []);
  return {
    ...findingsOf({
      ...ask,
      ...absence,
      session,
      log: stored,
      isRetained,
      membersOf,
      sharedDrops: shared.drops,
      refused: refusedOf(explanations),
      rewritten,
      now,
    }),
    publishing: publisher === null ? null : publisherFindings(rewritten || ask.topic, publisher),
    shard: session === null ? null : shard,
    session: session === null ? null : { ...session },
    ...facts,
    silent: [...new Set([...silent, ...shared.silent])],
  };
}

/** @param routed the stream to which MQTT messages of the topic go. @returns null if no client without a session has this id. */
async function explainWithoutSession(
  node: AskedNode,
  ask: ExplainAsk,
  protocol: string,
  routed: number | null,
): Promise<Pick<ExplainAnswer, 'verdict' | 'sentences' | 'publishing'> | null> {
  const { tenant, clientId, topic } = ask;
  const stream = streamOf(node, ask, routed);
  const held = heldTopics(stream?.name ?? topic, stream?.filters ?? []);
  const { clients } = await findClients(node, { tenant, clientId, protocol, stream: held });
  const client = clients.find(({ summary }) => !summary.hasSession);
  if (client === undefined) return null;
  if (client.summary.protocol === 'amqp') return await explainAmqpClient(node, ask);
  const { reading, writing } = await explainStreamClient(node, ask, client, stream);
  return { ...reading, publishing: writing };
}

/** A name that a Kafka topic can have does not stand for the catch-all stream: the caller means a topic that does not exist. */
function streamOf({ streams }: AskedNode, { tenant, topic }: ExplainAsk, routed: number | null): StreamDefinition | null {
  const name = findStreamName(topic) ?? topic; // RocketMQ spells some names differently.
  const named = streams.all.find((stream) => stream.tenant === tenant && stream.name === name);
  const stream = named ?? streams.all.find(({ id }) => id === routed) ?? null;
  return named === undefined && stream?.origin === 'system' && isStreamName(name) ? null : stream;
}

/** One shard may know the user and address of the client, and the others not. */
function banOf({ catalogue }: AskedNode, tenant: string, explanations: readonly Explanation[]): BanFacts | null {
  const ban = explanations.find((explanation) => explanation.ban !== null)?.ban ?? null;
  if (ban === null) return null;
  const { kind, value, reason, untilMs } = ban;
  return { kind, value, reason, untilMs, by: catalogue.get('ban', { tenant, kind, value })?.by ?? '' };
}

/** The publishers of a topic may be on several shards. */
function refusedOf(explanations: readonly Explanation[]): RefusedTopic | null {
  const all = explanations.flatMap(({ refused }) => refused ?? []).sort((left, right) => right.lastAtMs - left.lastAtMs);
  return all.length === 0 ? null : { ...all[0], count: all.reduce((sum, { count }) => sum + count, 0) };
}

/** The latest; its connections may have come to several shards. */
function turnedAwayOf(explanations: readonly Explanation[]): TurnedAway | null {
  const all = explanations.flatMap(({ turnedAway }) => (turnedAway === null ? [] : [turnedAway]));
  const latest = all.sort((left, right) => right.lastAtMs - left.lastAtMs).at(0);
  if (latest === undefined) return null;
  const alike = all.filter(({ how, why }) => how === latest.how && why === latest.why);
  return {
    ...latest,
    count: alike.reduce((sum, { count }) => sum + count, 0),
    firstAtMs: Math.min(...alike.map(({ firstAtMs }) => firstAtMs)),
  };
}

export const EXPLAIN_ANSWERS: readonly Answerer[] = [
  answerer(CLIENT_EXPLAIN, (node, { protocol, ...ask }) => explain(node, ask, protocol)),
  answerer(EXPLAIN, (node, ask) => explain(node, ask, '')),
  MESSAGE_EXPLAIN_ANSWER,
  SINK_EXPLAIN_ANSWER,
];
