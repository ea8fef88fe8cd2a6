import type { StoredObject } from '../../storage/objects/ports.js';
import type { PartPlace } from '../remote/remote-object.js';
import type { Group } from './group.js';
import type { Partition } from './partition.js';

/* Keeps the partitions of a group in step with its manifest. */

/** At the start, the partitions learn what they have in the remote store. That may be all that is left of them. */
export function restoreRemote(group: Group): void {
  const { manifest, records } = group;
  manifest.load();
  for (const { endSequence } of manifest.objects.values()) records.skipTo(endSequence);
  for (const [key, remote] of manifest.logs) {
    const partition = group.partitionFor(key);
    partition.remote = remote;
    partition.highWatermark = Math.max(partition.highWatermark, remote.end);
    partition.nextOffset = Math.max(partition.nextOffset, remote.end);
    partition.forgetEvicted();
  }
}

/** The object was uploaded and verified. Its partitions may have lost their records, or their streams, meanwhile. */
export function addObject(group: Group, stored: StoredObject, places: readonly PartPlace[]): void {
  group.manifest.add(stored, Math.floor(group.nowMs), places);
  for (const { key } of places) {
    const partition = group.find(key);
    if (partition === undefined) group.manifest.forgetBelow(key, Number.POSITIVE_INFINITY, group.nowMs);
    else forgetExpiredParts(partition);
  }
}

/** Drops the parts that end before the start of the partition. Their rows are committed with that start, or after it. */
export function forgetExpiredParts(partition: Partition): void {
  const { group, key, logStart } = partition;
  group.manifest.forgetBelow(key, logStart, group.nowMs);
  partition.remote = group.manifest.logs.get(key) ?? null;
}
