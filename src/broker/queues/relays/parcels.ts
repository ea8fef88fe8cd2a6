import { type JoinedValues, sliceValues } from '../../../base/joined-values.js';
import { durableSiblingOf } from '../../../journal/placement.js';
import type { GroupId } from '../../../journal/ports.js';
import type { OutboxKind } from '../../core/outbox/ports.js';
import type { RequestKind } from '../../core/peers/ports.js';
import type { ShardCore } from '../../core/shard-core.js';
import type { RecordPlaces } from '../../streams/records/open-batches.js';
import type { Destination, NewRecord } from '../../streams/records/ports.js';
import { copyOfRecord } from '../../topics/messages/record-fields.js';
import type { QueueMessage } from '../ports.js';
import { sizeOf } from '../records.js';
import { groupOfQueue } from '../requests.js';
import type { TopicsPort } from '../topics-port.js';
import type { Forwarder, QueueTarget } from './ports.js';

/** See `Forwarder.toRecords` for the values (format 22). */
type RelayedRun = readonly [tenant: string, destination: Destination, record: NewRecord, tenantNumber?: number, values?: JoinedValues];

/** Messages for one log group, which applies them in one entry. Outboxes store it, so its shape is part of the data format. */
export interface Parcel {
  readonly madeAtMs: number;
  readonly queued: (readonly [message: Omit<QueueMessage, 'priority'>, targets: QueueTarget[]])[];
  readonly records: RelayedRun[];
  readonly held: (readonly [dueMs: number, bytes: Uint8Array])[];
}

export const RELAYED: OutboxKind<Parcel> = { name: 'relayed' };
/** The way of parcels that no entry causes. The answer says whether the parcel is durable. */
export const RELAY: RequestKind<Parcel, boolean> = { name: 'relay', whenLeadEnds: 'unknown', failsWhenDown: true };

/** A parcel is closed when its target has so many records or bytes to write. */
const WRITES_MAX = 1024;
const WRITTEN_BYTES_MAX = 1024 * 1024;
/** One long message for many queues stays in one parcel up to this limit, because each parcel has a copy of it. */
const FAN_OUT_BYTES_MAX = 32 * 1024 * 1024;
/** What each destination of a message counts beside the bytes. It also bounds the writes that one turn can cause. */
const ENTRY_BYTES = 256;
/** The target checks a parcel against schemas in one piece, so such records fill it sooner: at 32 KiB or 128 records. */
const CHECKED_WEIGHT = 32;

export interface OpenParcel {
  readonly parcel: Parcel;
  readonly receipts: ((isStored: boolean) => void)[];
  /** The memory that it takes. */
  bytes: number;
  writes: number;
  writtenBytes: number;
}

export interface ParcelParts {
  readonly context: ShardCore;
  readonly records: RecordPlaces;
  readonly topics: TopicsPort;
  drop(why: string, fields: Readonly<Record<string, string>>): void;
}

/** Collects what a router forwards, by target group. */
export abstract class Parcels implements Forwarder {
  protected readonly parts: ParcelParts;
  /** The bytes of the parcels that are open or under way. */
  bytes = 0;
  readonly #open = new Map<GroupId, OpenParcel>();

  constructor(parts: ParcelParts) {
    this.parts = parts;
  }

  abstract hold(key: string, dueMs: number, bytes: Uint8Array): void;

  /** Sends a parcel, and calls `done` when it no longer waits. */
  protected abstract send(group: GroupId, parcel: OpenParcel, done: () => void): void;

  /** A parcel was opened, so `flush` must be called before the turn ends. */
  protected abstract onOpened(): void;

  toQueues({ key, headers, value, ttlMs }: Omit<QueueMessage, 'priority'>, targets: readonly QueueTarget[]): void {
    const isShared = targets.length > 1;
    const message = { key: Buffer.from(key), headers: headers && Buffer.from(headers), value: Buffer.from(value), ttlMs, isShared };
    const size = sizeOf(message);
    const groups = new Set<GroupId>();
    for (const { queue, priority } of targets) {
      const group = groupOfQueue(this.parts.context.journal, queue);
      const open = this.#parcelFor(group);
      const last = open.parcel.queued.at(-1);
      if (last?.[0] === message) last[1].push({ queue, priority });
      else open.parcel.queued.push([message, [{ queue, priority }]]);
      this.#count(open, queue.length + (last?.[0] === message ? 0 : size), size);
      groups.add(group);
      if (open.writes >= WRITES_MAX || open.writtenBytes >= FAN_OUT_BYTES_MAX) this.#close(group);
    }
    for (const group of groups) this.#closeIfFull(group);
  }

  toRecords(tenant: string, destination: Destination, record: NewRecord, values?: JoinedValues): void {
    const place = this.parts.records.placeOf(tenant, destination, record.key);
    const lengths = values?.[1] ?? [record.value.length];
    if (place === null) {
      for (const _ of lengths) this.parts.drop('its stream does not exist', { tenant, stream: destination.name });
      return;
    }
    const group = durableSiblingOf(place.target.group);
    const entry = [tenant, destination, copyOfRecord(record), this.parts.topics.tenants.numberToStore(tenant)] as const;
    const isChecked = (place.target.intake?.binding ?? null) !== null;
    const headerBytes = [...record.userHeaders, ...record.ownHeaders].reduce((sum, [name, bytes]) => sum + name.length + bytes.length, 0);
    for (let first = 0, end = 0; first < lengths.length; first = end) {
      const open = this.#parcelFor(group);
      do {
        const size = headerBytes + lengths[end];
        this.#count(open, size, isChecked ? CHECKED_WEIGHT * (size + ENTRY_BYTES) : size);
        end += 1;
      } while (end < lengths.length && !isFull(open));
      const part = values && sliceValues(values, first, end);
      open.parcel.records.push(part === undefined ? entry : [...entry, [Buffer.from(part[0]), part[1]]]);
      this.#closeIfFull(group);
    }
  }

  /** @returns whether anything was sent. */
  flush(): boolean {
    const hasAny = this.#open.size > 0;
    for (const group of this.#open.keys()) this.#close(group);
    return hasAny;
  }

  protected addHeld(group: GroupId, dueMs: number, bytes: Uint8Array, done?: (isStored: boolean) => void): void {
    const open = this.#parcelFor(group);
    open.parcel.held.push([Math.min(dueMs, Number.MAX_SAFE_INTEGER), Buffer.from(bytes)]);
    if (done !== undefined) open.receipts.push(done);
    this.#count(open, bytes.length, bytes.length);
    this.#closeIfFull(group);
  }

  #parcelFor(group: GroupId): OpenParcel {
    let open = this.#open.get(group);
    if (open === undefined) {
      const parcel = { madeAtMs: this.parts.context.nowMs, queued: [], records: [], held: [] };
      open = { parcel, receipts: [], bytes: 0, writes: 0, writtenBytes: 0 };
      this.#open.set(group, open);
      this.onOpened();
    }
    return open;
  }

  #count(open: OpenParcel, bytes: number, writtenBytes: number): void {
    this.bytes += ENTRY_BYTES + bytes;
    open.bytes += ENTRY_BYTES + bytes;
    open.writes += 1;
    open.writtenBytes += writtenBytes;
  }

  #closeIfFull(group: GroupId): void {
    const open = this.#open.get(group);
    if (open !== undefined && isFull(open)) this.#close(group);
  }

  #close(group: GroupId): void {
    const open = this.#open.get(group);
    if (open === undefined) return;
    this.#open.delete(group);
    this.send(group, open, () => {
      this.bytes -= open.bytes;
    });
  }
}

function isFull({ writes, writtenBytes }: OpenParcel): boolean {
  return writes >= WRITES_MAX || writtenBytes >= WRITTEN_BYTES_MAX;
}
