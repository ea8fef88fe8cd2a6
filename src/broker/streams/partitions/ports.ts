import type { Offset } from '../../../journal/ports.js';
import type { RecordView } from '../../topics/messages/ports.js';
import type { NewRecord, ReadRecord } from '../records/ports.js';

/*
  Single messages of a stream's partitions, for protocols whose clients choose the partition and the offset. The leader of a partition
  converts and filters the records, so only the wanted ones cross to the client's shard.

  Everything works from any shard of any node. Call it within a turn. Callbacks come within a turn, possibly within the call.
*/

/** Names a partition. It never comes to mean one of a later stream with the same name. Rows store it, so its shape is part of the format. */
export interface PartitionAddress {
  readonly tenant: string;
  readonly stream: string;
  readonly topicId: string;
  readonly partition: number;
}

/** A safe integer that names one stored record among all streams and tenants. */
export type Position = number;

/** A record in the form of a protocol. It is plain data, and is never changed. */
export interface PlacedMessage {
  readonly offset: Offset;
}

/** The protocol's part on the leaders of partitions. */
export interface MessageCodec<Message extends PlacedMessage> {
  /** The message must own its bytes. */
  messageOf(record: ReadRecord, position: Position): Message;
  sizeOf(message: Message): number;
  /** The protocol has checked the filter before it made a request with it. */
  matcherOf(filter: string): (message: Message) => boolean;
  /** A positive integer. Messages with the same one are leased in their order. */
  orderingKeyOf(message: Message): number;
}

export interface FetchLimits {
  readonly filter: string;
  readonly countMax: number;
  /** The first message may exceed it. */
  readonly bytesMax: number;
}

/** The offsets that can be read: from `start` to before `end`. An open Kafka transaction holds the end back. */
export interface OffsetRange {
  readonly start: Offset;
  readonly end: Offset;
}

export interface FetchedMessages<Message> extends OffsetRange {
  readonly messages: readonly Message[];
  /** The next fetch goes on here. It has passed the records that the filter refused. */
  readonly next: Offset;
  /** The offset is outside the log, and `next` is the nearest one that skips no record. */
  readonly isOutOfRange: boolean;
}

export interface FoundMessage<Message> {
  readonly address: PartitionAddress;
  readonly message: Message;
}

export interface AppendedRecord {
  readonly offset: Offset;
  readonly position: Position;
}

export interface AppendReceipt {
  onStored(offset: Offset, position: Position): void;
  /** The record was not stored, or may not have been. */
  onFailed(): void;
}

/** Null in an answer means that the stream has been deleted. */
export interface PartitionMessages<Message> {
  /** Copies the record. It waits for a new leader, and is stored once. It fails on a full disk or a lane that is down. */
  append(address: PartitionAddress, record: NewRecord, receipt: AppendReceipt): void;
  /** Like `append`, and in the same order. It allocates nothing for a record if the caller reuses the address. */
  appendView(address: PartitionAddress, record: RecordView, receipt: AppendReceipt): void;
  /** Reads committed records, without waiting for new ones. It may stop early, even before it has found a message. */
  fetch(address: PartitionAddress, from: Offset, limits: FetchLimits, done: (fetched: FetchedMessages<Message> | null) => void): void;
  /** Calls back, never within this call, when the partition may have a record at the offset. @returns a function that cancels that. */
  whenReadable(address: PartitionAddress, offset: Offset, done: () => void): () => void;
  /** Whether the lane of a partition or position is down. Requests about it are answered with null meanwhile. */
  isDown(place: PartitionAddress | Position): boolean;
  rangeOf(address: PartitionAddress, done: (range: OffsetRange | null) => void): void;
  /** Finds the first record with this timestamp or a later one, or else the end. */
  offsetAt(address: PartitionAddress, timeMs: number, done: (offset: Offset | null) => void): void;
  /** @param position any number from a client. @param done gets null unless the tenant has a record there. */
  lookUp(tenant: string, position: Position, done: (found: FoundMessage<Message> | null) => void): void;
}
