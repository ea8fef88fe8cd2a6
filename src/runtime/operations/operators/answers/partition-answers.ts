import type { AskOf } from '../../../../admin/questions/question.js';
import { STREAM_DESCRIBE, STREAM_READ, STREAM_SEEK } from '../../../../admin/questions/stream-partitions.js';
import { JOURNAL_STATUS } from '../../../../admin/questions/stream-storage.js';
import { BrokerError } from '../../../../base/errors.js';
import type { StreamId } from '../../../../journal/ports.js';
import type { RecordLook } from '../../../serving/shard/questions.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { checkedFilter } from './record-topics.js';

/* The partitions of a stream and the lanes of the journal, as the shards report them. */

interface WantedStream {
  readonly name: string;
  readonly tenant: string;
  readonly id?: StreamId | undefined;
}

/** The name decides, because the caller's rights were checked for it. @throws BrokerError RMQ-1023. */
function idOf(node: AskedNode, { name, tenant, id }: WantedStream): StreamId {
  const stream = node.catalogue.get('stream', { tenant, name });
  if (id !== undefined && stream?.id !== id) throw new BrokerError('RMQ-1023', '(the stream was deleted during the request)');
  if (stream === null) throw new BrokerError('RMQ-1023', `(stream "${name}")`);
  return stream.id;
}

/** @returns null if all records are wanted. */
function lookOf(node: AskedNode, { key = '', search = '', filter = '' }: AskOf<typeof STREAM_READ>): RecordLook | null {
  if (key === '' && search === '' && filter === '') return null;
  return {
    key,
    search,
    filter: checkedFilter(node, filter),
    fieldBytesMax: Number.POSITIVE_INFINITY,
    recordsMax: Number.POSITIVE_INFINITY,
  };
}

export const PARTITION_ANSWERS: readonly Answerer[] = [
  answerer(STREAM_DESCRIBE, (node, { name, tenant }) => node.streams.describe(name, tenant)),
  answerer(STREAM_READ, async (node, ask) => await node.streams.read(idOf(node, ask), ask.from, lookOf(node, ask))),
  answerer(STREAM_SEEK, async (node, ask) => await node.streams.seek(idOf(node, ask), ask.timestampMs)),
  answerer(JOURNAL_STATUS, async (node) => {
    const { bodies, silent } = await node.askShards({ kind: 'journal' });
    return { shards: bodies.map(([shard, report]) => ({ shard, ...node.shards.nodeField(shard), ...report })), silent };
  }),
];
