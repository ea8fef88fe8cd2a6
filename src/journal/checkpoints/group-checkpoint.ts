import { WireViolation } from '../../wire/violation.js';
import type { AbortedTransaction, Offset, PartitionKey } from '../ports.js';
import { IntegerWriter } from '../remote/integer-writer.js';
import { decodeRow, encodeRow, type RemoteObject } from '../remote/remote-object.js';
import { CheckpointReader } from './checkpoint-object.js';

/*
  The body of a log group's checkpoint:

    body         => number of log groups | item*
    item         => 1 | name | row of the manifest                                           an object, see ../remote/remote-object.ts
                    2 | key | start | end | has whole batches | count | transaction*         a partition
                    3 | table | key | value                                                  a row of the broker
    transaction  => producer id | first offset | offset of the marker
*/
const ITEM = { object: 1, partition: 2, row: 3 } as const;
/** The marker of a transaction that was still open. */
export const NO_MARKER: Offset = Number.MAX_SAFE_INTEGER;

export interface PartitionCheckpoint {
  readonly key: PartitionKey;
  readonly logStart: Offset;
  /** Records between the last uploaded one and this offset were only on the disks. */
  readonly highWatermark: Offset;
  readonly hasWholeBatches: boolean;
  /** Transactions with uploaded records that were aborted or still open. */
  readonly aborted: readonly AbortedTransaction[];
}

export interface TableRow {
  readonly table: string;
  readonly key: string;
  readonly value: Uint8Array;
}

export interface GroupCheckpoint {
  /** The log groups of the whole journal. This number decides in which of them a partition is. */
  readonly groupCount: number;
  readonly objects: readonly RemoteObject[];
  readonly partitions: readonly PartitionCheckpoint[];
  readonly rows: readonly TableRow[];
}

/** Encodes a checkpoint item by item, so that the caller can pause between items. */
export class GroupCheckpointWriter {
  items = 0;
  readonly #writer = new IntegerWriter();

  constructor(groupCount: number) {
    this.#writer.write(groupCount);
  }

  addObject(object: RemoteObject): void {
    this.#begin(ITEM.object, Buffer.from(object.name), encodeRow(object));
  }

  addPartition({ key, logStart, highWatermark, hasWholeBatches, aborted }: PartitionCheckpoint): void {
    this.#begin(ITEM.partition);
    this.#writer.write(key, logStart, highWatermark, Number(hasWholeBatches), aborted.length);
    for (const { producerId, first, last } of aborted) this.#writer.write(producerId, first, last);
  }

  addRow({ table, key, value }: TableRow): void {
    this.#begin(ITEM.row, Buffer.from(table), Buffer.from(key), value);
  }

  /** The bytes since the last call. */
  take(): Uint8Array {
    return this.#writer.take();
  }

  #begin(kind: number, ...fields: readonly Uint8Array[]): void {
    this.items += 1;
    this.#writer.write(kind);
    for (const field of fields) this.#writer.writeBytes(field);
  }
}

export function encodeGroupCheckpoint({ groupCount, objects, partitions, rows }: GroupCheckpoint): Uint8Array {
  const writer = new GroupCheckpointWriter(groupCount);
  for (const object of objects) writer.addObject(object);
  for (const partition of partitions) writer.addPartition(partition);
  for (const row of rows) writer.addRow(row);
  return writer.take();
}

/** @param object as it is in the store. @throws WireViolation. */
export function decodeGroupCheckpoint(object: Uint8Array): GroupCheckpoint {
  const reader = new CheckpointReader(object);
  const groupCount = reader.integer();
  const objects: RemoteObject[] = [];
  const partitions: PartitionCheckpoint[] = [];
  const rows: TableRow[] = [];
  while (!reader.isAtEnd) {
    const kind = reader.integer();
    if (kind === ITEM.object) objects.push(decodeRow(reader.bytes().toString(), reader.bytes()));
    else if (kind === ITEM.partition) partitions.push(readPartition(reader));
    else if (kind === ITEM.row) rows.push({ table: reader.bytes().toString(), key: reader.bytes().toString(), value: reader.bytes() });
    else throw new WireViolation('it has an item of an unknown kind');
  }
  return { groupCount, objects, partitions, rows };
}

function readPartition(reader: CheckpointReader): PartitionCheckpoint {
  const [key, logStart, highWatermark, whole, count] = Array.from({ length: 5 }, () => reader.integer());
  const aborted: AbortedTransaction[] = [];
  while (aborted.length < count) aborted.push({ producerId: reader.integer(), first: reader.integer(), last: reader.integer() });
  return { key, logStart, highWatermark, hasWholeBatches: whole === 1, aborted };
}
