import {
  type RemoteStatus,
  STORAGE_STATUS,
  type StoreRow,
  type StreamScope,
  type TierRow,
  type TierSizes,
} from '../../../../admin/questions/remote-storage.js';
import { BrokerError } from '../../../../base/errors.js';
import { joinCheckpointStatuses } from '../../../../journal/checkpoints/checkpoint-pace.js';
import type { StreamId } from '../../../../journal/ports.js';
import { tierOf } from '../../../../metadata/catalogue/stream-tier.js';
import { firstStatus } from '../../../serving/storage/status.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';

const STREAM_ROWS_MAX = 1000;
const NO_SIZES: TierSizes = { localBytes: 0, remoteBytes: 0, lagBytes: 0, lagMs: 0 };
const NO_STATUS: RemoteStatus = {
  nodes: [],
  streams: [],
  streamCount: 0,
  ...NO_SIZES,
  objects: 0,
  expiredObjects: 0,
  uploadFaults: [],
  silent: [],
};

/** @returns null for all streams. @throws BrokerError RMQ-1023. */
export function streamOfScope({ catalogue }: AskedNode, { stream, tenant }: StreamScope): StreamId | null {
  if (stream === '') return null;
  const found = catalogue.get('stream', { tenant, name: stream });
  if (found === null) throw new BrokerError('RMQ-1023', `(stream "${stream}")`);
  return found.id;
}

async function showStatus(node: AskedNode, scope: StreamScope): Promise<RemoteStatus> {
  const wanted = streamOfScope(node, scope);
  const others = await node.others.askAll(STORAGE_STATUS, { stream: '', tenant: scope.tenant });
  const nodes = [storeRowOf(node), ...others.bodies.flatMap(([, body]) => body.nodes)];
  if (nodes.every(({ url }) => url === '')) return { ...NO_STATUS, silent: others.silent };
  const { bodies, silent } = await node.askShards({ kind: 'tier-status' });
  const reports = bodies.map(([, report]) => report);
  const sizes = new Map<StreamId, TierSizes>();
  // A tiered stream has a row before it has records.
  for (const { id, settings } of node.streams.all) if (settings.tier !== undefined) sizes.set(id, NO_SIZES);
  for (const part of reports.flatMap(({ streams }) => streams)) sizes.set(part.stream, sumOf(sizes.get(part.stream) ?? NO_SIZES, part));
  const rows = [...sizes].flatMap(([id, size]): TierRow[] => {
    const stream = wanted === null || id === wanted ? node.catalogue.streamOfId(id) : null;
    return stream === null ? [] : [{ tenant: stream.tenant, name: stream.name, tier: tierOf(stream).mode, ...size }];
  });
  return {
    nodes: nodes.sort((left, right) => (left.node ?? '').localeCompare(right.node ?? '')),
    streams: rows.sort((left, right) => right.lagBytes - left.lagBytes).slice(0, STREAM_ROWS_MAX),
    streamCount: rows.length,
    ...rows.reduce(sumOf, NO_SIZES),
    objects: reports.reduce((sum, { objects }) => sum + objects, 0),
    expiredObjects: reports.reduce((sum, { expiredObjects }) => sum + expiredObjects, 0),
    uploadFaults: [...new Set(reports.flatMap(({ uploadFault }) => uploadFault ?? []))],
    checkpoint: joinCheckpointStatuses([
      node.storage?.checkpoints?.status,
      ...others.bodies.map(([, body]) => body.checkpoint),
      ...reports.map(({ checkpoint }) => checkpoint),
    ]),
    silent: [...new Set([...others.silent, ...silent])],
  };
}

function sumOf(left: TierSizes, right: TierSizes): TierSizes {
  return {
    localBytes: left.localBytes + right.localBytes,
    remoteBytes: left.remoteBytes + right.remoteBytes,
    lagBytes: left.lagBytes + right.lagBytes,
    lagMs: Math.max(left.lagMs, right.lagMs),
  };
}

function storeRowOf({ storage, shards }: AskedNode): StoreRow {
  const status = storage?.status ?? firstStatus('');
  const { url, state, requests, bytesUp, bytesDown, cacheBytes, cacheHits, cacheMisses } = status;
  return {
    ...shards.ownNodeField,
    url,
    state: storage === null ? 'not-configured' : state,
    fault: state === 'failing' || state === 'foreign' ? (status.lastFault?.message ?? null) : null,
    requests,
    failures: Object.values(status.failures).reduce((sum, count) => sum + count, 0),
    bytesUp,
    bytesDown,
    cacheBytes,
    cacheHits,
    cacheMisses,
    badObjects: status.badObjects.map(({ name, fault, message }) => ({ name, fault, message })),
  };
}

export const REMOTE_STATUS_ANSWER: Answerer = answerer(STORAGE_STATUS, showStatus);

export const OWN_REMOTE_STATUS_ANSWER: Answerer = answerer(STORAGE_STATUS, async (node) => ({
  ...NO_STATUS,
  nodes: [storeRowOf(node)],
  checkpoint: node.storage?.checkpoints?.status,
}));
