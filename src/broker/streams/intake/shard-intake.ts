import type { Identity } from '../../../auth/ports.js';
import { askAll } from '../../../base/ask-all.js';
import { INVALID_PREFIX, type SchemaBinding, type StreamIntake } from '../../../base/stream-intake.js';
import { AT, readI32, readI64 } from '../../../journal/batch/layout.js';
import { durableSiblingOf } from '../../../journal/placement.js';
import type { GroupLog, StreamId } from '../../../journal/ports.js';
import type { PayloadChecker, PayloadCheckers } from '../../../schemas/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import type { OutboxKind } from '../../core/outbox/ports.js';
import { PacedQueue } from '../../core/turn-budget.js';
import type { ShardContext } from '../../topics/context.js';
import { divertedRecord } from '../../topics/intake/diverted-records.js';
import type { Intake } from '../../topics/intake/ports.js';
import { siftBatch } from '../../topics/intake/sift-batch.js';
import type { DivertedBatches } from '../../topics/intake/verdicts.js';
import { originHeader } from '../../topics/messages/origin.js';
import type { AcceptedBatch, CheckedBatch } from '../../topics/publish/checked-batch.js';
import { appendMadeBatch } from '../../topics/publish/publish-batch.js';
import type { Place } from '../records/open-batches.js';
import type { Header, NewRecord } from '../records/ports.js';
import type { ShardRecords } from '../records/shard-records.js';
import { type EventParts, StoredEvents } from './stored-events.js';

/** `stream` is the name of the stream that has the schema. */
type DivertedBatch = readonly [tenant: string, stream: string, batch: Uint8Array, tenantNumber?: number];

const DIVERTED: OutboxKind<DivertedBatch> = { name: 'diverted' };
/** A batch waits this long for a stream that its target may not have heard of yet. */
const NEW_STREAM_MS = 30_000;
const REASON_LENGTH_MAX = 512;
/** A shard logs one invalid message in this time. */
const LOG_PAUSE_MS = 10_000;

export interface IntakeParts extends EventParts {
  readonly records: ShardRecords;
  readonly checkers: PayloadCheckers;
}

/** See `Intake`. Every shard must open it before it starts. */
export class ShardIntake implements Intake {
  readonly #parts: IntakeParts;
  readonly #context: ShardContext;
  readonly #events: StoredEvents;
  readonly #checkers = new WeakMap<SchemaBinding, PayloadChecker>();
  /** The protocols bound it, because they stop reading a client that has many unanswered messages. */
  readonly #steps: PacedQueue<() => void>;
  #loggedAtMs = Number.NEGATIVE_INFINITY;

  constructor(parts: IntakeParts) {
    this.#parts = parts;
    this.#context = parts.context;
    this.#events = new StoredEvents(parts);
    this.#steps = new PacedQueue(parts.context, (step) => step());
    parts.context.outbox.handle(
      DIVERTED,
      (message, log) => parts.context.tenants.wasDeleted(message[0], message[3]) || this.#append(message, log),
    );
  }

  optionsOf(tenant: string, topic: string): StreamIntake | undefined {
    return this.#parts.resolver.intakeOf(tenant, topic);
  }

  faultOf({ tenant, stream, binding }: StreamIntake, value: Uint8Array): string | null {
    if (binding === null) return null;
    const { counts, log, nowMs } = this.#context;
    const fault = this.#checkerOf(tenant, binding).check(value);
    if (fault === null) {
      counts[COUNT.schemaValid] += 1;
      return null;
    }
    const reason = fault.slice(0, REASON_LENGTH_MAX) || 'the payload is invalid';
    const id = this.#parts.resolver.find(tenant, stream)?.id;
    if (id !== undefined) this.#context.observers.invalidPayloads.note(id, value, reason, nowMs);
    if (Math.abs(nowMs - this.#loggedAtMs) >= LOG_PAUSE_MS) {
      this.#loggedAtMs = nowMs;
      log.warn('schema.invalid', 'a message does not match the schema of its stream', { tenant, stream, subject: binding.subject, reason });
    }
    if (binding.action !== 'count') return reason;
    counts[COUNT.schemaCounted] += 1;
    return null;
  }

  check(intake: StreamIntake | undefined, values: readonly Uint8Array[], done: (faults: readonly (string | null)[]) => void): void {
    const faults: (string | null)[] = [];
    const step = (): void => {
      if (faults.push(intake === undefined ? null : this.faultOf(intake, values[faults.length])) === values.length) done(faults);
    };
    if (values.length === 0) done(faults);
    for (let left = values.length; left > 0; left -= 1) this.#steps.add(step);
  }

  sift(intake: StreamIntake, batch: AcceptedBatch, done: (sifted: CheckedBatch) => void): void {
    siftBatch(this.#context, intake, batch, done);
  }

  originHeader(publisher: Identity): Header {
    return originHeader(publisher);
  }

  countRefused(messages: number): void {
    this.#countInvalid(COUNT.schemaRefused, messages);
  }

  divert(
    { tenant, stream }: StreamIntake,
    record: NewRecord,
    topic: string | null,
    fault: string,
    done: (isStored: boolean) => void,
  ): void {
    const place = this.#placeOf(tenant, stream);
    if (place === null) done(false);
    else
      this.#parts.records.appendAt(place, divertedRecord(record, topic, fault), (outcome) => {
        if (outcome === 'stored') this.#countInvalid(COUNT.schemaDiverted, 1);
        done(outcome === 'stored');
      });
  }

  namesOf(stream: StreamId): Pick<StreamIntake, 'tenant' | 'stream'> {
    for (const { id, tenant, name } of this.#parts.resolver.streams) if (id === stream) return { tenant, stream: name };
    return { tenant: '', stream: '' };
  }

  mayDivertFrom(log: GroupLog, tenant: string, stream: string): boolean {
    const context = this.#context;
    return this.#placeOf(tenant, stream) !== null && context.outbox.hasRoom(log.onDisk) && !context.gate.isStorageFull(tenant);
  }

  divertFrom(log: GroupLog, tenant: string, { stream, batches }: DivertedBatches, done: () => void = () => {}): void {
    const group = durableSiblingOf(this.#placeOf(tenant, stream)?.target.group ?? log.id);
    const tenantNumber = this.#context.tenants.numberToStore(tenant);
    askAll(
      batches,
      (batch, settle) => this.#context.outbox.send(log.onDisk, group, DIVERTED, [tenant, stream, batch, tenantNumber], () => settle()),
      done,
    );
  }

  storesEvents(tenant: string): boolean {
    return this.#parts.resolver.storesEvents(tenant);
  }

  storeEvent(tenant: string, topic: string, clientId: string, fields: object): void {
    this.#events.store(tenant, topic, clientId, fields);
  }

  /** See `OutboxReceiver`. */
  #append([tenant, stream, bytes]: DivertedBatch, log: GroupLog): boolean {
    const context = this.#context;
    const place = this.#placeOf(tenant, stream);
    const recordCount = readI32(bytes, AT.recordCount);
    const maxTimestampMs = readI64(bytes, AT.maxTimestamp);
    if (context.journal.state !== 'writable' || (place === null && Math.abs(context.nowMs - maxTimestampMs) < NEW_STREAM_MS)) return false;
    if (place === null) context.counts[DROP.notStored] += recordCount;
    else if (durableSiblingOf(place.target.group) !== log.id) this.divertFrom(log, tenant, { stream, batches: [bytes] });
    else {
      const { target, topics } = place;
      appendMadeBatch(context, log.holderOf(target.stream), { tenant, target, topics, bytes, recordCount, maxTimestampMs, madeFor: 'log' });
      this.#countInvalid(COUNT.schemaDiverted, recordCount);
    }
    return true;
  }

  #placeOf(tenant: string, stream: string): Place | null {
    return this.#parts.records.placeOf(tenant, { kind: 'log', name: INVALID_PREFIX + stream }, null);
  }

  #checkerOf(tenant: string, binding: SchemaBinding): PayloadChecker {
    let checker = this.#checkers.get(binding);
    if (checker === undefined) {
      checker = this.#parts.checkers.checkerOf(tenant, binding.subject, binding.message);
      this.#checkers.set(binding, checker);
    }
    return checker;
  }

  #countInvalid(slot: number, messages: number): void {
    const { counts } = this.#context;
    counts[slot] += messages;
    counts[DROP.schemaInvalid] += messages;
  }
}
