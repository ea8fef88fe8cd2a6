import { partitionOfKey } from '../../../base/murmur2.js';
import { routingName } from '../../../base/tenant-names.js';
import { partitionKeyOf } from '../../../journal/partition-key.js';
import type { GroupId, GroupLog, Offset, OpenBatch, PartitionSettings, StreamId } from '../../../journal/ports.js';
import type { LogTarget } from '../../core/model.js';
import { messageOf, orderOf } from '../messages/record.js';
import { ChangeBatchWriter, ChangeView } from './change-batch.js';

/*
  The records of a logged publish already have its retained message. So the outbox stores only where they are, and the next leader reads
  them again if the batch was not delivered (format 17).
*/

/** The offsets from `first` to before `end`. Each record there with the retain flag was a change, for this target group or another one. */
type Stretch = [tenant: string, stream: StreamId, partition: number, first: Offset, end: Offset, tenantNumber?: number];
/** The number of partitions of `mqtt.retained` decides which records are for the target. */
type Reference = readonly [partitions: number, stretches: readonly Readonly<Stretch>[]];

/** The row is written again with each commit, so it must stay short. */
const STRETCHES_MAX = 64;
/** With these limits a record outlasts its reference by far. A leader replaces the reference within a second, or when its lead begins. */
const RETENTION_MS_MIN = 60_000;
const RETENTION_BYTES_MIN = 256 * 1024 * 1024;

/** Whether the records of a partition stay on the local disk long enough for a reference. */
export function keepsRecords({ flush, isCompacted, tier, retention }: PartitionSettings): boolean {
  const { timeMs, bytes, records } = retention;
  if (flush === 'none' || isCompacted || tier !== undefined || records > 0) return false;
  return (timeMs === 0 || timeMs >= RETENTION_MS_MIN) && (bytes === 0 || bytes >= RETENTION_BYTES_MIN);
}

/** Collects the places of the records of one batch of changes. */
export class RecordReferences {
  readonly partitions: number;
  readonly #stretches: Stretch[] = [];
  #reference: Reference | null = null;

  constructor(partitions: number) {
    this.partitions = partitions;
  }

  get isFull(): boolean {
    return this.#stretches.length >= STRETCHES_MAX;
  }

  /** It is the same object until more records are added. */
  get reference(): Reference {
    this.#reference ??= [this.partitions, this.#stretches];
    return this.#reference;
  }

  /** Adds the record that was appended last. */
  add(tenant: string, tenantNumber: number, { stream, partition }: LogTarget, { baseOffset, count }: OpenBatch): void {
    const stretches = this.#stretches;
    const end = baseOffset + count;
    this.#reference = null;
    for (let at = stretches.length - 1; at >= 0; at -= 1) {
      const stretch = stretches[at];
      // The order of the stretches is that of the changes, which matters if a topic has moved to another stream.
      if (stretch[1] !== stream) break;
      if (stretch[2] !== partition) continue;
      // A batch of a Kafka producer may lie in a gap between the broker's batches.
      if (stretch[4] < baseOffset) break;
      stretch[4] = end;
      return;
    }
    stretches.push([tenant, stream, partition, end - 1, end, tenantNumber]);
  }
}

/** Makes a batch of changes from the records of a stored reference. @param targets lists all partitions of `mqtt.retained`. */
export function changesOfRecords(source: GroupLog, stored: unknown, target: GroupId, targets: readonly LogTarget[]): Uint8Array {
  const [partitions, stretches] = stored as Reference;
  const changes = new ChangeBatchWriter();
  const change = new ChangeView();
  for (const [tenant, stream, partition, first, end, tenantNumber = 0] of stretches) {
    // An operator may have deleted the stream or its records.
    const log = source.find(partitionKeyOf(stream, partition));
    log?.read(Math.max(first, log.logStart), Number.POSITIVE_INFINITY, (batch) => {
      while (batch.next() && batch.offset < end) {
        // The frame has its whole expiry interval, which counts from the time of the record.
        const logged = batch.offset < first ? null : messageOf(batch, batch.timestamp);
        if (logged?.retain !== 1) continue;
        const topic = routingName(tenant, Buffer.from(logged.topic).toString());
        const home = partitionOfKey(Buffer.from(topic), partitions);
        if (targets[home].group !== target) continue;
        changes.add(change.set({ topic, message: { ...logged, topic, version: 5 }, orderUs: orderOf(batch), tenantNumber }), home);
      }
      return batch.lastOffset + 1 < end;
    });
  }
  return changes.bytes;
}
