import { MESSAGE_EXPLAIN, type MessageExplainAsk, type MessageExplanation } from '../../../../admin/questions/message-explain.js';
import { BrokerError } from '../../../../base/errors.js';
import { MESSAGE_STATES } from '../../../../base/message-states.js';
import type { LocatedRecord, Receivers, ReceiversAsk } from '../../../../broker/operator/message-receivers.js';
import type { Heard } from '../shard-poll.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { cursorInOrder, mergePages, placeInOrder } from './pages.js';
import { requireFeature } from './require-feature.js';

async function explain(node: AskedNode, ask: MessageExplainAsk): Promise<MessageExplanation> {
  requireFeature(node, 'message-places', 'offset');
  const { limit, state = null, clientId = null } = ask;
  const message = await locate(node, ask);
  const note = noteOf(message);
  const request = { ...placeInOrder(ask.after, false), message, clientId, state, limit, part: 0, parts: 0 };
  const { bodies, silent }: Heard<Receivers> = note === '' ? await askAllParts(node, request) : { bodies: [], silent: [] };
  const pages = bodies.map(([, page]) => page);
  const { rows, isCut } = mergePages(
    pages,
    limit,
    ({ key }) => key,
    ({ rank }) => rank,
  );
  const sums = MESSAGE_STATES.map((name, at) => [name, pages.reduce((sum, { counts }) => sum + counts[at], 0)] as const);
  const last = rows.at(-1);
  return {
    message: { topic: message.topic, qos: message.qos, timestampMs: Math.floor(message.orderUs / 1000) },
    note,
    counts: Object.fromEntries(sums) as MessageExplanation['counts'], // Each state has an entry.
    items: rows.map(({ key: _key, rank: _rank, ...row }) => row),
    next: isCut && last !== undefined ? cursorInOrder(last.rank, last.key) : null,
    total: sums.reduce((sum, [name, count]) => sum + ((state ?? name) === name ? count : 0), 0),
    silent,
  };
}

/** @throws BrokerError RMQ-1023, RMQ-1024. */
async function locate(node: AskedNode, { tenant, stream: name, partition, offset }: MessageExplainAsk): Promise<LocatedRecord> {
  const stream = node.streams.all.find((known) => known.tenant === tenant && known.name === name);
  if (stream === undefined) throw new BrokerError('RMQ-1023', `(stream "${name}")`);
  const { bodies, silent } = await node.askShards({ kind: 'locate-message', stream: stream.id, partition, offset });
  const located = bodies.find(([, body]) => body !== null)?.[1] ?? null;
  if (located !== null) return located;
  if (partition < stream.partitions && silent.includes(node.shardOfPartition(stream.id, partition)))
    throw new BrokerError('RMQ-1024', `(${node.shards.silenceText(silent)})`);
  throw new BrokerError('RMQ-1023', '(there is no committed record at this stream, partition and offset)', {
    cure: 'Check the place with robust-ctl stream read. The record may have been deleted, or belong to an open or aborted transaction',
  });
}

function noteOf({ qos, isDelivered }: LocatedRecord): string {
  if (qos === 0) return 'The message has QoS 0, so no client acknowledges it.';
  return isDelivered ? '' : 'The record is not in the partition of its MQTT topic. Sessions get a copy of it, which has another place.';
}

async function askAllParts(node: AskedNode, request: ReceiversAsk): Promise<Heard<Receivers>> {
  const first = await node.askAll('message-receivers', request);
  const bodies = [...first.bodies];
  await Promise.all(
    first.bodies.map(async ([shard, { parts }]) => {
      for (let part = 1; part < parts; part += 1)
        bodies.push([shard, await node.askOne(shard, 'message-receivers', { ...request, part, parts })]);
    }),
  );
  return { bodies, silent: first.silent };
}

export const MESSAGE_EXPLAIN_ANSWER: Answerer = answerer(MESSAGE_EXPLAIN, explain);
