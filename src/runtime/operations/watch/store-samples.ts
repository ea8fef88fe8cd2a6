import type { NodeSample } from '../../../admin/ports.js';
import type { StreamId } from '../../../journal/ports.js';
import type { StreamTierStatus } from '../../../journal/tiering/ports.js';
import { keysOf } from '../../../telemetry/metrics/slots.js';
import type { StorageStatus } from '../../serving/storage/status.js';
import { joinSummaries, type TieringSummary } from '../../serving/storage/tiering-summary.js';
import { one } from './process-samples.js';

/** The metrics of this node's requests to the remote store, and of its cache. */
export function storeSamples(status: StorageStatus): NodeSample[] {
  const { requests, failures } = status;
  return [
    one('robustmq_store_up', 'gauge', '1 if the remote store works and is not that of another cluster', status.state === 'ok' ? 1 : 0),
    {
      name: 'robustmq_store_requests_total',
      kind: 'counter',
      help: 'Requests to the remote store, by kind',
      samples: keysOf(requests).map((kind) => [{ kind }, requests[kind]]),
    },
    {
      name: 'robustmq_store_failures_total',
      kind: 'counter',
      help: 'Requests to the remote store that failed or gave wrong bytes, by fault',
      samples: keysOf(failures).map((fault) => [{ fault }, failures[fault]]),
    },
    one('robustmq_store_sent_bytes_total', 'counter', 'Bytes written to the remote store', status.bytesUp),
    one('robustmq_store_received_bytes_total', 'counter', 'Bytes read from the remote store, including verification', status.bytesDown),
    one('robustmq_store_cache_bytes', 'gauge', 'Size of the disk cache of the remote store', status.cacheBytes),
    one('robustmq_store_cache_hits_total', 'counter', 'Reads of remote records that the cache served', status.cacheHits),
    one('robustmq_store_cache_misses_total', 'counter', 'Reads of remote records that needed a request of their own', status.cacheMisses),
  ];
}

/** The metrics of tiering in the log groups that this node leads. @param nameOf gives null for a stream that was deleted. */
export function tieringSamples(
  summaries: readonly TieringSummary[],
  nameOf: (stream: StreamId) => { readonly tenant: string; readonly name: string } | null,
): NodeSample[] {
  const all = joinSummaries(summaries);
  const streams = all.streams.flatMap((status) => {
    const named = nameOf(status.stream);
    return named === null ? [] : [{ labels: { tenant: named.tenant, stream: named.name }, status }];
  });
  const checkpointAgeMs = all.checkpoint?.ageMs ?? null;
  const gauges = (name: string, help: string, read: (status: Omit<StreamTierStatus, 'stream'>) => number): NodeSample[] => [
    one(`robustmq_tier_${name}`, 'gauge', help, read(all)),
    {
      name: `robustmq_stream_${name}`,
      kind: 'gauge',
      help: `${help}, by stream`,
      samples: streams.map(({ labels, status }) => [labels, read(status)]),
    },
  ];
  return [
    ...gauges('local_bytes', 'Size of the tiered records on the local disk', ({ localBytes }) => localBytes),
    ...gauges('remote_bytes', 'Size of the records in the remote store', ({ remoteBytes }) => remoteBytes),
    ...gauges('upload_lag_bytes', 'Size of the records that wait for their upload', ({ lagBytes }) => lagBytes),
    ...gauges('upload_lag_seconds', 'Time that the oldest record has waited for its upload', ({ lagMs }) => lagMs / 1000),
    one('robustmq_tier_objects', 'gauge', 'Objects that the manifests name', all.objects),
    {
      name: 'robustmq_tier_checkpoint_age_seconds',
      kind: 'gauge',
      help: 'Age of the state that the checkpoints of the log groups have in the remote store',
      samples: checkpointAgeMs === null ? [] : [[{}, checkpointAgeMs / 1000]],
    },
  ];
}
