import { CONSUMER_LIST } from '../../../../admin/questions/consumers.js';
import type { ExplainAsk } from '../../../../admin/questions/mqtt-explain.js';
import { TRANSACTION_LIST } from '../../../../admin/questions/transactions.js';
import type { ClientPart, Permission } from '../../../../broker/operator/client-details.js';
import type { Findings } from '../../../../broker/topics/observe/findings.js';
import { counted, secondsText } from '../../../../broker/topics/observe/sentences.js';
import type { StreamDefinition } from '../../../../broker/topics/streams/definition.js';
import { findStreamName } from '../../../../protocols/rocketmq/model/names.js';
import type { AskedNode } from './answerer.js';
import { askIfThere, type GroupOfClient, lagOfPartitions, readGroupsOf } from './client-parts.js';

/* `explain` for a client that reads and writes streams by offset, as Kafka and RocketMQ clients do. */

/** A consumer that has not fetched for this long is paused or stuck. Brokers answer a fetch within 30 seconds. */
const FETCH_SILENCE_MS = 35_000;
/** Clients commit every 5 seconds by default, so a younger lag does not show that a consumer is behind. */
const LAG_MS_MIN = 15_000;
/** A transaction that has been open for less is in normal use. */
const TRANSACTION_MS_MIN = 5000;
const NAMES_MAX = 3;
const PARTITIONS_MAX = 12;

export interface StreamFindings {
  readonly reading: Findings;
  readonly writing: Findings;
}

/** @param stream the stream that has the records of the topic; null if there is none. */
export async function explainStreamClient(
  node: AskedNode,
  { topic }: ExplainAsk,
  client: ClientPart,
  stream: StreamDefinition | null,
): Promise<StreamFindings> {
  const { protocol, connections } = client.summary;
  const connected = `It is connected over ${protocol === 'rocketmq' ? 'RocketMQ' : 'Kafka'}, with ${counted(connections, 'connection')}.`;
  if (stream === null) {
    const missing: Findings = { verdict: 'no', sentences: [connected, `The topic "${topic}" does not exist.`] };
    return { reading: missing, writing: { verdict: 'no', sentences: missing.sentences.slice(1) } };
  }
  const qos = stream.takesQos0 ? '' : ' MQTT messages with QoS 0 are stored there only if a sink reads their topic.';
  const storage =
    stream.name === (protocol === 'rocketmq' ? (findStreamName(topic) ?? topic) : topic)
      ? []
      : [`There is no topic "${topic}" for it; those messages are in "${stream.name}".${qos}`];
  const reading = await explainReading(node, client, stream);
  return {
    reading: { verdict: reading.verdict, sentences: [connected, ...storage, ...reading.sentences] },
    writing: explainWriting(client, stream.name),
  };
}

async function explainReading(node: AskedNode, client: ClientPart, stream: StreamDefinition): Promise<Findings> {
  const { name } = stream;
  const denials = denialsOf(client.mayRead, `read "${name}"`);
  if (client.mayRead.every(({ isAllowed }) => !isAllowed)) return { verdict: 'no', sentences: denials };
  const deniedGroups = [...client.uses.values()]
    .filter(({ action, access }) => action === 'use-group' && access === 'deny')
    .map((use) => `Access rules do not let it use the consumer group "${use.name}".`);
  const groups = await readGroupsOf(node, client, name);
  const fetching = client.uses.get(`read-stream ${name}`);
  const silenceMs = node.clock.nowMs() - (fetching?.lastAtMs ?? 0);
  const isFetching = silenceMs < FETCH_SILENCE_MS;
  const isAssigned = groups.some(({ assigned }) => assigned.length > 0);
  const membership = groups.map((group) => groupSentence(group, stream, isFetching, client.summary.protocol));
  if (!isFetching && !isAssigned) {
    const idle = fetching === undefined ? otherStreamsSentence(client, name) : `It last fetched "${name}" ${secondsText(silenceMs)} ago.`;
    return { verdict: 'no', sentences: [...deniedGroups, idle, ...membership] };
  }
  const fetches = isFetching
    ? `It fetches "${name}", and receives ${counted(Math.round(fetching?.messagesRate ?? 0), 'record')} per second.`
    : `It has partitions of "${name}" but is not fetching them: it is starting, paused, or busy with earlier records.`;
  const alone = groups.length === 0 ? ['It uses no consumer group, so the broker does not know its lag.'] : [];
  const delays = await delaySentences(node, stream, groups);
  const isPart = denials.length > 0 || groups.some(({ assigned }) => assigned.length > 0 && assigned.length < stream.partitions);
  return {
    verdict: !isFetching || delays.length > 0 ? 'later' : isPart || deniedGroups.length > 0 ? 'partly' : 'yes',
    sentences: [fetches, ...denials, ...deniedGroups, ...membership, ...alone, ...delays],
  };
}

function denialsOf(permissions: readonly Permission[], what: string): string[] {
  const whom = permissions.some(({ isAllowed }) => isAllowed) ? 'some of its connections' : 'it';
  return permissions.filter(({ isAllowed }) => !isAllowed).map(({ sentence }) => `Access rules do not let ${whom} ${what}: ${sentence}.`);
}

function otherStreamsSentence({ uses }: ClientPart, name: string): string {
  const others = [...uses.values()].filter(({ action }) => action === 'read-stream').map((use) => `"${use.name}"`);
  if (others.length === 0) return 'It has not fetched any topic.';
  return `It does not fetch "${name}". It fetches ${others.slice(0, NAMES_MAX).join(', ')}${others.length > NAMES_MAX ? ' and others' : ''}.`;
}

function groupSentence(
  { group, partitions, assigned }: GroupOfClient,
  stream: StreamDefinition,
  isFetching: boolean,
  protocol: string,
): string {
  const lagText = (lag: number | null): string => (lag === null ? 'no offset is committed yet' : `the lag is ${counted(lag, 'record')}`);
  if (assigned.length > 0) {
    const numbers = assigned.map(({ partition }) => partition);
    const listed = `${numbers.slice(0, PARTITIONS_MAX).join(', ')}${numbers.length > PARTITIONS_MAX ? ', ...' : ''}`;
    const isAll = numbers.length === stream.partitions;
    const share = isAll ? 'all partitions' : `${numbers.length} of the ${stream.partitions} partitions (${listed})`;
    const rest = isAll ? '' : ' It does not get the records of the other partitions.';
    return `The consumer group "${group}" has assigned it ${share} of "${stream.name}"; ${lagText(lagOfPartitions(assigned))}.${rest}`;
  }
  if (partitions.some(({ memberId }) => memberId !== ''))
    return `The consumer group "${group}" has assigned the partitions of "${stream.name}" to other members.`;
  if (isFetching && protocol === 'rocketmq')
    return `It consumes in the group "${group}" without partitions of its own; ${lagText(lagOfPartitions(partitions))}.`;
  if (isFetching && partitions.length > 0)
    return `It chooses its partitions itself and commits offsets to the consumer group "${group}"; ${lagText(lagOfPartitions(partitions))}.`;
  return `The consumer group "${group}" has assigned it no partition of "${stream.name}": it is rebalancing, or does not subscribe to it.`;
}

/** Open transactions that hold records back, and consumer groups of the client that are behind. */
async function delaySentences(node: AskedNode, { tenant, name }: StreamDefinition, groups: readonly GroupOfClient[]): Promise<string[]> {
  const [transactions, ...consumers] = await Promise.all([
    askIfThere(node, TRANSACTION_LIST, { tenant, stream: name, limit: NAMES_MAX }),
    ...groups.map(({ group }) => askIfThere(node, CONSUMER_LIST, { tenant, kind: 'consumer-group', stream: name, match: group })),
  ]);
  const blocking = (transactions?.items ?? []).flatMap(({ transactionalId, producerId, ageMs, heldRecords }) => {
    if (ageMs === null || ageMs < TRANSACTION_MS_MIN) return [];
    const which = transactionalId === null ? `of producer ${producerId}` : `"${transactionalId}"`;
    const held = `With isolation.level=read_committed, it holds back ${counted(heldRecords, 'record')} until it ends.`;
    return [`The transaction ${which} has been open for ${secondsText(ageMs)}. ${held}`];
  });
  const behind = groups.flatMap(({ group }, at) => {
    const lagMs = consumers[at]?.items.find((row) => row.name === group)?.lagMs ?? 0;
    return lagMs < LAG_MS_MIN ? [] : [`The group "${group}" is behind: its oldest uncommitted record is ${secondsText(lagMs)} old.`];
  });
  return [...blocking, ...behind];
}

function explainWriting({ mayWrite, uses }: ClientPart, name: string): Findings {
  const denials = denialsOf(mayWrite, `write to "${name}"`);
  if (mayWrite.every(({ isAllowed }) => !isAllowed)) return { verdict: 'no', sentences: denials };
  const rate = uses.get(`write-stream ${name}`)?.messagesRate ?? null;
  const writes = rate === null ? `It may write to "${name}".` : `It writes ${counted(Math.round(rate), 'record')} per second to "${name}".`;
  return { verdict: denials.length > 0 ? 'partly' : 'yes', sentences: [writes, ...denials] };
}
