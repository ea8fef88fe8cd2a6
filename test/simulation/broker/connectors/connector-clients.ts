import assert from 'node:assert/strict';
import type { ConnectorPort, ReadPlace } from '../../../../src/broker/connectors/ports.js';
import { outgoingOf } from '../../../../src/connectors/delivery/outgoing.js';
import { BatchView } from '../../../../src/journal/batch/batch-view.js';
import { AT, LENGTH_EXCLUDES, readI32 } from '../../../../src/journal/batch/layout.js';
import type { OpenProtocol } from '../../../../src/runtime/shard/parts.js';
import { QueueEngine } from '../../../broker/queues/queue-engine.js';
import type { History } from '../history.js';
import type { Actor } from '../scheduler.js';

/*
  Every front believes that it runs the same source, which counts: each save has the next number as its state, in its memory, and as a
  record. However they fence each other, the stream must have each number once, and no answered save may be lost.
*/

export const COUNTED_STREAM = 'counted';
const OWNER = { id: 'counter', tenant: 'default', revision: Number.MAX_SAFE_INTEGER };
const TICK_MS = 100;
/** It is short, so that a fault usually meets a save. */
const PAUSE_MS = 2;
const REST_MS = 4000;
/** A fenced front claims the source again in one of so many ticks. */
const CLAIM_ODDS = 8;

export class ConnectorCrowd {
  readonly history: History;
  readonly isCluster: boolean;
  /** Null until the stream exists. */
  streamId: number | null = null;
  readonly #clients: CountingSource[] = [];

  constructor(history: History, isCluster: boolean) {
    this.history = history;
    this.isCluster = isCluster;
  }

  protocolsOf(thread: Actor): OpenProtocol[] {
    return [
      (broker, _take, amqp, port) => {
        const engine = new QueueEngine(broker, amqp, 'connectors');
        this.#clients.push(new CountingSource(engine, port, thread, this));
        return engine;
      },
    ];
  }

  async audit(director: Actor): Promise<void> {
    await director.sleep(REST_MS);
    const client = this.#clients.find(({ servedMs }) => director.nowMs - servedMs <= 2 * TICK_MS);
    client?.engine.context.later(() => client.audit());
    await director.sleep(REST_MS);
    if (this.history.connectors.final === null) this.history.unfinished.push('connectors are not served');
  }
}

class CountingSource {
  readonly engine: QueueEngine;
  servedMs = Number.NEGATIVE_INFINITY;
  readonly #port: ConnectorPort;
  readonly #thread: Actor;
  readonly #crowd: ConnectorCrowd;
  #claim: { readonly epoch: number; count: number; serial: number } | null = null;
  #isWaiting = false;

  constructor(engine: QueueEngine, port: ConnectorPort, thread: Actor, crowd: ConnectorCrowd) {
    this.engine = engine;
    this.#port = port;
    this.#thread = thread;
    this.#crowd = crowd;
    engine.afterTick = () => thread.after(thread.random.nextFraction() * TICK_MS, () => engine.context.later(() => this.#step()));
  }

  audit(): void {
    this.#read({ stream: COUNTED_STREAM, streamId: this.#crowd.streamId ?? assert.fail('the stream exists'), partition: 0, from: 0 }, []);
  }

  #read(place: ReadPlace, numbers: number[]): void {
    this.#port.read({ tenant: OWNER.tenant, places: [place], bytesMax: 1 }, ([page]) => {
      if (page !== null) numbers.push(...numbersIn(page.bytes));
      if (page === null || page.next < page.end)
        this.engine.context.later(() => this.#read({ ...place, from: page?.next ?? place.from }, numbers));
      else
        this.#port.claim(OWNER, ({ text, memory }) => {
          this.#crowd.history.connectors.final = { count: Number(text), remembered: Number(memory.at(0)?.[1] ?? 0), numbers };
        });
    });
  }

  #step(): void {
    const { context, isDraining } = this.engine;
    const { isCluster, streamId, history } = this.#crowd;
    if (isDraining || context.unavailable !== null || (isCluster && (!context.peers.isClustered || context.led.size > 0))) return;
    this.servedMs = this.#thread.nowMs;
    if (this.#isWaiting || streamId === null || history.queues.isEnding) return;
    if (this.#claim !== null) this.#save(this.#claim);
    else if (this.#thread.random.below(CLAIM_ODDS) === 0) this.#takeClaim();
  }

  #takeClaim(): void {
    const { connectors } = this.#crowd.history;
    const answered = connectors.saved;
    this.#isWaiting = true;
    this.#port.claim(OWNER, ({ epoch, text }) => {
      this.#isWaiting = false;
      this.#claim = { epoch, count: Number(text), serial: 0 };
      if (Number(text) < answered) connectors.lost.push(answered);
    });
  }

  #save(claim: { readonly epoch: number; count: number; serial: number }): void {
    const { connectors } = this.#crowd.history;
    const count = claim.count + 1;
    claim.serial += 1;
    const text = String(count);
    const destination = { kind: 'stream', name: COUNTED_STREAM } as const;
    const record = outgoingOf({ destination, key: null, value: Buffer.from(text), contentType: null, userHeaders: [] }, []);
    this.#isWaiting = true;
    this.#port.save(
      { owner: OWNER, epoch: claim.epoch, serial: claim.serial, text, memory: [['count', text]], records: [record] },
      (outcome) => {
        this.#isWaiting = false;
        if (outcome === 'fenced') this.#claim = null;
        if (outcome !== 'saved') return;
        claim.count = count;
        connectors.saved = Math.max(connectors.saved, count);
        this.#thread.after(PAUSE_MS, () => this.engine.context.later(() => this.#step()));
      },
    );
  }
}

function* numbersIn(bytes: Uint8Array): Generator<number> {
  const batch = new BatchView();
  for (let at = 0; at < bytes.length; at += batch.byteLength) {
    batch.reset(bytes, at, at + readI32(bytes, at + AT.batchLength) + LENGTH_EXCLUDES);
    while (batch.next()) yield Number(Buffer.from(bytes.subarray(batch.valueOffset, batch.valueOffset + batch.valueLength)));
  }
}
