import type { RestoredPartition, RestoredStream, RestoreReport } from '../../../admin/restore-report.js';
import { movedOffsetRow, OFFSET_TABLE } from '../../../broker/topics/groups/group-offsets.js';
import { clusterHashOf, streamIdOf, topicIdOf } from '../../../broker/topics/streams/topic-id.js';
import type { GroupCheckpoint, TableRow } from '../../../journal/checkpoints/group-checkpoint.js';
import { type RestoredSpan, spansOf } from '../../../journal/checkpoints/seed-group.js';
import { partitionKeyOf, partitionOf, streamOf } from '../../../journal/partition-key.js';
import type { GroupId, PartitionKey, StreamId } from '../../../journal/ports.js';
import { RemoteObject } from '../../../journal/remote/remote-object.js';
import type { ClusterValue } from '../../../metadata/catalogue/resources.js';
import { wasEverTiered } from '../../../metadata/catalogue/stream-tier.js';
import { topicIdSeedOf } from '../../../metadata/topic-id-seed.js';
import { clusterOfHistory } from '../../serving/storage/checkpoint-folders.js';
import { checkObjects } from './check-objects.js';
import { type Found, type FoundCheckpoints, findCheckpoints, latestOf, type Search } from './find-checkpoints.js';
import { RestoredCatalogue } from './restored-catalogue.js';

/** Everything that the new cluster begins with. */
export interface RestorePlan {
  readonly cluster: ClusterValue;
  readonly catalogue: RestoredCatalogue;
  /** Null if no log group has a checkpoint. */
  readonly groupCount: number | null;
  readonly groups: ReadonlyMap<GroupId, Found<GroupCheckpoint>>;
  readonly report: Omit<RestoreReport, 'encryptionKeys' | 'isDryRun' | 'url' | 'dataPath' | 'clusterId' | 'warnings' | 'contacts'>;
}

type Groups = Map<GroupId, Found<GroupCheckpoint>>;
type Spans = ReadonlyMap<PartitionKey, RestoredSpan>;

/**
 * Reads the checkpoints and makes them agree with each other. It changes nothing, and rejects with an ObjectError or with RMQ-1042.
 * @param owner the id of the cluster that the store belongs to.
 */
export async function planRestore(search: Search, owner: string | null, clusterId: string, nowMs: number): Promise<RestorePlan> {
  const found = await findCheckpoints(search, owner);
  const old = clusterOfHistory(found.catalogue.name.history);
  const { clusterName: name, chunks } = found.catalogue.content;
  const cluster = { id: clusterId, name, createdAtMs: Math.max(nowMs, old.createdAtMs + 1), tokenHash: '' };
  const catalogue = new RestoredCatalogue(chunks, cluster);
  const groups = admitGroups(found, catalogue, search);
  const missing = await checkObjects(search, contentsOf(groups));
  change(groups, (content) => ({ ...content, objects: content.objects.filter((object) => !missing.has(object.name)) }));
  const spans = new Map(contentsOf(groups).flatMap((content) => [...spansOf(content)]));
  const offsets = moveOffsets(groups, catalogue, spans, cluster);
  const { tables } = catalogue;
  const streams = streamsOf(groups, catalogue, spans);
  return {
    cluster,
    catalogue,
    groupCount: contentsOf(groups).at(0)?.groupCount ?? null,
    groups,
    report: {
      oldClusterId: old.id,
      catalogueMs: found.catalogue.name.writtenMs,
      tenants: tables.count('tenant'),
      users: tables.count('user'),
      streams,
      emptyStreams: tables.count('stream') - streams.length,
      ...offsets,
    },
  };
}

/** Keeps the partitions of the streams that the catalogue has. */
function admitGroups(found: FoundCheckpoints, catalogue: RestoredCatalogue, { warn }: Search): Groups {
  const groups: Groups = new Map(found.groups);
  if (groups.size === 0) return groups;
  const latest = latestOf([...groups.values()].map(({ name }) => name));
  const groupCount = [...groups.values()].find(({ name }) => name === latest)?.content.groupCount;
  for (const [id, { name, content }] of groups) {
    if (content.groupCount === groupCount) continue;
    warn(`The checkpoint ${name.name} is not used, because it belongs to an earlier journal with ${content.groupCount} log groups.`);
    groups.delete(id);
  }
  const unknown = new Set<StreamId>();
  change(groups, (content) => {
    const partitions = content.partitions.filter(({ key }) => catalogue.admit(streamOf(key), partitionOf(key)));
    const kept = new Set(partitions.map(({ key }) => key));
    for (const { key } of content.partitions)
      if (!kept.has(key) && catalogue.tables.get('deleted-stream', { id: streamOf(key) }) === null) unknown.add(streamOf(key));
    const starts = new Map(partitions.map(({ key, logStart }) => [key, logStart]));
    const objects = content.objects.flatMap((object) => {
      const parts = object.parts.filter(({ key, end }) => end > (starts.get(key) ?? Number.POSITIVE_INFINITY));
      return parts.length === 0 ? [] : [new RemoteObject(object, object.uploadedMs, parts)];
    });
    return { ...content, partitions, objects };
  });
  if (unknown.size > 0) warn(`Streams that were created after the catalogue's checkpoint, and do not come back: ${unknown.size}.`);
  return groups;
}

/** Limits committed offsets to the restored end of each partition. Otherwise consumers would skip new records that reuse the lost offsets. */
function moveOffsets(
  groups: Groups,
  { tables }: RestoredCatalogue,
  spans: Spans,
  { createdAtMs }: ClusterValue,
): Pick<RestoreReport, 'offsets' | 'movedOffsets'> {
  const counts = { offsets: 0, movedOffsets: 0 };
  const clamp = (stream: StreamId, partition: number, offset: number): number => {
    const { start = 0, end = 0 } = spans.get(partitionKeyOf(stream, partition)) ?? {};
    // An offset before an empty partition would be reset by the consumer, possibly to an end that has moved on by then.
    const moved = offset > end || (offset >= 0 && start === end) ? end : offset;
    counts.offsets += 1;
    if (moved !== offset) counts.movedOffsets += 1;
    return moved;
  };
  const hash = clusterHashOf(topicIdSeedOf(tables));
  const moveRow = ({ table, key, value }: TableRow): TableRow[] => {
    if (table !== OFFSET_TABLE) return [];
    const moved = movedOffsetRow(key, value, createdAtMs, (topicId, partition, offset) => {
      const stream = streamIdOf(topicId);
      return tables.streamOfId(stream) === null ? null : [topicIdOf(hash, stream), clamp(stream, partition, offset)];
    });
    return moved === null ? [] : [{ table, ...moved }];
  };
  change(groups, (content) => ({ ...content, rows: content.rows.flatMap(moveRow) }));
  for (const record of tables.capture('offset'))
    tables.put('offset', { ...record, offset: clamp(record.stream, record.partition, record.offset) });
  return counts;
}

function streamsOf(groups: Groups, { tables }: RestoredCatalogue, spans: Spans): RestoredStream[] {
  const byStream = new Map<StreamId, (readonly [RestoredPartition, RestoredSpan])[]>();
  for (const { name, content } of groups.values())
    for (const { key, highWatermark } of content.partitions) {
      const span = spans.get(key);
      if (span === undefined) continue;
      const { start, end } = span;
      const own = byStream.get(streamOf(key)) ?? [];
      byStream.set(streamOf(key), own);
      own.push([
        { partition: partitionOf(key), start, end, lostOffsets: Math.max(0, highWatermark - end), checkpointMs: name.writtenMs },
        span,
      ]);
    }
  const tiered = tables.list('stream', { limit: tables.count('stream') }).filter(wasEverTiered);
  return tiered.map(({ id, tenant, name }) => {
    const own = byStream.get(id) ?? [];
    return {
      tenant,
      name,
      records: own.reduce((sum, [, { records }]) => sum + records, 0),
      bytes: own.reduce((sum, [, { bytes }]) => sum + bytes, 0),
      newestMs: own.reduce((newest, [, { maxTimestamp }]) => Math.max(newest, maxTimestamp), 0) || null,
      partitions: own.map(([partition]) => partition).sort((a, b) => a.partition - b.partition),
    };
  });
}

function contentsOf(groups: Groups): GroupCheckpoint[] {
  return Array.from(groups.values(), ({ content }) => content);
}

function change(groups: Groups, changed: (content: GroupCheckpoint) => GroupCheckpoint): void {
  for (const [id, { name, content }] of groups) groups.set(id, { name, content: changed(content) });
}
