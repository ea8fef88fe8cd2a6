import type { Command } from '../../../metadata/catalogue/commands.js';
import { PARTITIONS_MAX } from '../../../metadata/catalogue/limits.js';
import type { CatalogueReader } from '../../../metadata/ports.js';

/*
  The number of partitions of a Kafka topic that is created without one, unless `kafka.default_partitions` is set. A new cluster records
  Kafka's default in its catalogue. A catalogue without that record was made when the default was 16, and keeps it: its applications may
  count on that many partitions.
*/

const SETTING = { scope: 0, key: 'kafka.default_partitions' } as const;
const PARTITIONS_OF_OLDER_DATA = 16;

/** One of the first commands of a new cluster. */
export const RECORD_DEFAULT_PARTITIONS: Command = { kind: 'put-setting', value: { ...SETTING, value: '1' }, expected: null };

export function defaultPartitionsOf(reader: CatalogueReader): number {
  const recorded = Number(reader.get('setting', SETTING)?.value); // It can be overwritten over gRPC with any JSON.
  return Number.isInteger(recorded) && recorded >= 1 && recorded <= PARTITIONS_MAX ? recorded : PARTITIONS_OF_OLDER_DATA;
}
