import type { NodeSample } from '../../../../admin/ports.js';
import { BrokerError } from '../../../../base/errors.js';
import type { StreamId } from '../../../../journal/ports.js';
import { one } from '../../watch/process-samples.js';
import type { AskedNode } from './answerer.js';

/** Only the largest streams are exported, to bound the number of series. */
const STREAMS_MAX = 1000;

interface StreamSize {
  readonly labels: { readonly tenant: string; readonly stream: string };
  records: number;
  bytes: number;
}

/** Reads the sizes of streams for `/metrics`. @throws BrokerError RMQ-1024 if a shard is silent, because the sums would be too low. */
export async function readStreamSamples(node: Pick<AskedNode, 'askShards' | 'shards' | 'streams'>): Promise<readonly NodeSample[]> {
  const { bodies, silent } = await node.askShards({ kind: 'totals', streams: null });
  if (silent.length > 0) throw new BrokerError('RMQ-1024', `(${node.shards.silenceText(silent)})`);
  const sizes = new Map<StreamId, StreamSize>();
  for (const { id, tenant, name } of node.streams.all) sizes.set(id, { labels: { tenant, stream: name }, records: 0, bytes: 0 });
  for (const [, totals] of bodies) {
    for (const { stream, records, bytes } of totals) {
      const size = sizes.get(stream);
      if (size === undefined) continue; // The stream was deleted meanwhile.
      size.records += records;
      size.bytes += bytes;
    }
  }
  const largest = [...sizes.values()].sort((left, right) => right.bytes - left.bytes).slice(0, STREAMS_MAX);
  return [
    {
      name: 'robustmq_stream_bytes',
      kind: 'gauge',
      help: 'Size of the records that a stream holds',
      samples: largest.map(({ labels, bytes }) => [labels, bytes]),
    },
    {
      name: 'robustmq_stream_records',
      kind: 'gauge',
      help: 'Records that a stream holds',
      samples: largest.map(({ labels, records }) => [labels, records]),
    },
    one(
      'robustmq_streams_left_out',
      'gauge',
      `Streams that are not exported; only the ${STREAMS_MAX} largest are`,
      sizes.size - largest.length,
    ),
  ];
}
