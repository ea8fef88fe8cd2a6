import type { StreamWish } from './catalogue/resources.js';
import type { CatalogueReader } from './ports.js';

/**
 * Why a change of `mqtt.retained` is refused, or null. With more partitions, a topic would have a retained message in two of them. A node
 * checks this before it proposes the change, because the catalogue must still apply such commands in the logs of earlier versions.
 */
export function faultOfRetainedPartitions(reader: CatalogueReader, { tenant, name, partitions }: StreamWish): string | null {
  const current = name === 'mqtt.retained' ? reader.get('stream', { tenant, name }) : null;
  return current === null || current.partitions === partitions ? null : fixedPartitionsText(current.partitions);
}

export function fixedPartitionsText(partitions: number): string {
  return `the stream keeps its ${partitions} partitions, because they decide where the retained message of a topic is`;
}
