import type { StoredObject } from '../../storage/objects/ports.js';
import { RunReader } from '../index/run-codec.js';
import { partitionKeyOf, partitionOf, streamOf } from '../partition-key.js';
import type { Offset, PartitionKey, Sequence } from '../ports.js';
import { IntegerWriter } from './integer-writer.js';

/*
  An object has records of one log group, sorted by partition, so that a consumer downloads only its own. Integers are those of
  ../index/run-codec.ts unless a size is given.

    object     => the pages of each part | the index of each part | directory | directory length u32 | 'RMQO' | version u8
    page       => (first sequence u48 | record batch)*
    index      => see part-index.ts
    directory  => (stream | partition | first offset | offsets | first sequence | sequences | records | bytes of batches | newest timestamp |
                   position of the pages | position of the index | length of the index | CRC-32C of the index)*

  The row of the manifest has the same directory, so no reader needs the end of an object. It is there to tell what an object is without a manifest.

    row        => version | bytes | CRC-32C | time of the upload | directory
*/
const MAGIC = 0x524d_514f;
const VERSION = 1;
const TRAILER_BYTES = 9;
export const SEQUENCE_BYTES = 6;

/** Consecutive batches of one partition in an object. */
export interface PartPlace {
  readonly key: PartitionKey;
  readonly first: Offset;
  readonly end: Offset;
  readonly firstSequence: Sequence;
  readonly endSequence: Sequence;
  readonly records: number;
  readonly bytes: number;
  readonly maxTimestamp: number;
  readonly pagesAt: number;
  readonly indexAt: number;
  readonly indexLength: number;
  readonly indexChecksum: number;
}

export interface RemotePart extends PartPlace {
  readonly object: RemoteObject;
}

/** An object that a manifest names. */
export class RemoteObject implements StoredObject {
  readonly name: string;
  readonly bytes: number;
  readonly checksum: number;
  readonly uploadedMs: number;
  /** The parts that have not expired. */
  parts: readonly RemotePart[];
  readonly firstSequence: Sequence;
  readonly endSequence: Sequence;

  constructor({ name, bytes, checksum }: StoredObject, uploadedMs: number, places: readonly PartPlace[]) {
    this.name = name;
    this.bytes = bytes;
    this.checksum = checksum;
    this.uploadedMs = uploadedMs;
    this.parts = places.map((place) => ({ ...place, object: this }));
    this.firstSequence = places.reduce((least, part) => Math.min(least, part.firstSequence), Number.POSITIVE_INFINITY);
    this.endSequence = places.reduce((greatest, part) => Math.max(greatest, part.endSequence), 0);
  }
}

export function encodeRow({ bytes, checksum, uploadedMs, parts }: RemoteObject): Uint8Array {
  const writer = new IntegerWriter();
  writer.write(VERSION, bytes, checksum, uploadedMs);
  writeDirectory(writer, parts);
  return writer.take();
}

/** @throws WireViolation. */
export function decodeRow(name: string, row: Uint8Array): RemoteObject {
  const reader = new RunReader();
  reader.reset(row, 0, row.length, 0);
  const read = (count: number): number[] => Array.from({ length: count }, () => reader.readInteger());
  const [, bytes, checksum, uploadedMs] = read(4);
  const places: PartPlace[] = [];
  while (!reader.isAtEnd) {
    const [stream, partition, first, offsets, firstSequence, sequences, records, batchBytes, maxTimestamp] = read(9);
    const [pagesAt, indexAt, indexLength, indexChecksum] = read(4);
    places.push({
      ...{ key: partitionKeyOf(stream, partition), first, end: first + offsets, firstSequence, endSequence: firstSequence + sequences },
      ...{ records, bytes: batchBytes, maxTimestamp, pagesAt, indexAt, indexLength, indexChecksum },
    });
  }
  return new RemoteObject({ name, bytes, checksum }, uploadedMs, places);
}

/** The last bytes of an object. */
export function encodeEnd(places: readonly PartPlace[]): Uint8Array {
  const writer = new IntegerWriter();
  writeDirectory(writer, places);
  const directory = writer.take();
  const end = new Uint8Array(directory.length + TRAILER_BYTES);
  end.set(directory);
  const trailer = new DataView(end.buffer, directory.length);
  trailer.setUint32(0, directory.length);
  trailer.setUint32(4, MAGIC);
  trailer.setUint8(8, VERSION);
  return end;
}

function writeDirectory(writer: IntegerWriter, places: readonly PartPlace[]): void {
  for (const { key, first, end, firstSequence, endSequence, records, bytes, maxTimestamp, ...at } of places) {
    writer.write(streamOf(key), partitionOf(key), first, end - first, firstSequence, endSequence - firstSequence);
    writer.write(records, bytes, maxTimestamp, at.pagesAt, at.indexAt, at.indexLength, at.indexChecksum);
  }
}
