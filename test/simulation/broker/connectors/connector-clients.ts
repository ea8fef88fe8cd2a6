import assert from 'node:assert/strict';
import { INVALID_PREFIX } from '../../../../src/base/stream-intake.js';
import type { ConnectorPort, ReadPlace } from '../../../../src/broker/queues/connectors/ports.js';
import { outgoingOf } from '../../../../src/connectors/delivery/outgoing.js';
import { BatchView } from '../../../../src/journal/batch/batch-view.js';
import { AT, LENGTH_EXCLUDES, readI32 } from '../../../../src/journal/batch/layout.js';
import type { OpenProtocol } from '../../../../src/runtime/serving/shard/parts.js';
import { STREAM_SCHEMA } from '../../../../src/settings/journal-schema.js';
import { QueueEngine } from '../../../broker/queues/queue-engine.js';
import type { Stage } from '../clients/stage.js';
import type { History } from '../history.js';
import type { Machine } from '../machine/machine.js';
import type { Actor } from '../scheduler.js';
import { CHECKED, publishInvalid } from './invalid-publisher.js';

/*
  Every front believes that it runs the same source, which counts: each save has the next number as its state, in its memory, and as a
  record. However they fence each other, the stream must have each number once, and no answered save may be lost.
  The stream retains one record. The others stay only because of a hold, which is placed once before the faults begin.
*/

const COUNTED = STREAM_SCHEMA.parse({ name: 'counted', partitions: 1, retention_records: 1 });
const OWNER = { id: 'counter', tenant: 'default', revision: Number.MAX_SAFE_INTEGER };
const TICK_MS = 100;
/** It is short, so that a fault usually meets a save. */
const PAUSE_MS = 2;
const REST_MS = 4000;
/** Without faults, a change reaches every shard and every disk in this time. */
const SPREAD_MS = 500;
/** A fenced front claims the source again in one of so many ticks. */
const CLAIM_ODDS = 8;

interface Places {
  readonly counted: ReadPlace;
  readonly diverted: ReadPlace;
}

export class ConnectorCrowd {
  readonly history: History;
  /** The beginnings of the two streams that the audit reads. Null until the hold is placed. */
  places: Places | null = null;
  readonly #clients: CountingSource[] = [];

  constructor(history: History) {
    this.history = history;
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

  async start(stage: Stage & { readonly machine: Pick<Machine, 'changeStreams'> }, director: Actor): Promise<void> {
    const ids = new Map<string, number>();
    await stage.machine.changeStreams(async (streams) => {
      await streams.create(COUNTED);
      await streams.create(CHECKED);
      for (const { name, id } of streams.all) ids.set(name, id);
    });
    const startOf = (stream: string): ReadPlace => ({
      stream,
      streamId: ids.get(stream) ?? assert.fail(`${stream} was refused`),
      partition: 0,
      from: 0,
    });
    const places = { counted: startOf(COUNTED.name), diverted: startOf(INVALID_PREFIX + CHECKED.name) };
    await director.sleep(SPREAD_MS);
    while (this.#served(director) === undefined) await director.sleep(TICK_MS);
    await this.#served(director)?.hold(places.counted);
    void publishInvalid(stage);
    await director.sleep(SPREAD_MS);
    this.places = places;
  }

  async audit(director: Actor): Promise<void> {
    await director.sleep(REST_MS);
    const client = this.#served(director);
    client?.engine.context.later(() => client.audit());
    await director.sleep(REST_MS);
    const { connectors, diverted, unfinished } = this.history;
    if (connectors.final === null || diverted.stored === null) unfinished.push('connectors are not served');
  }

  #served({ nowMs }: Actor): CountingSource | undefined {
    return this.#clients.find(({ servedMs }) => nowMs - servedMs <= 2 * TICK_MS);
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

  hold(place: ReadPlace): Promise<true> {
    const request = { owner: OWNER, places: [place], bytesMax: Number.MAX_SAFE_INTEGER };
    return new Promise((resolve) => this.engine.context.later(() => this.#port.hold(request, resolve)));
  }

  audit(): void {
    const { history, places } = this.#crowd;
    assert.ok(places !== null);
    this.#read(places.diverted, [], (values) => {
      history.diverted.stored = values;
    });
    this.#read(places.counted, [], (values) =>
      this.#port.claim(OWNER, ({ text, memory }) => {
        history.connectors.final = { count: Number(text), remembered: Number(memory.at(0)?.[1] ?? 0), numbers: values.map(Number) };
      }),
    );
  }

  #read(place: ReadPlace, values: string[], done: (values: readonly string[]) => void): void {
    this.#port.read({ tenant: OWNER.tenant, places: [place], bytesMax: 1 }, ([page]) => {
      if (page !== null) values.push(...valuesIn(page.bytes, page.from));
      if (page !== null && page.next >= page.end) done(values);
      else this.engine.context.later(() => this.#read({ ...place, from: page?.next ?? place.from }, values, done));
    });
  }

  #step(): void {
    const { context, isDraining } = this.engine;
    const { places, history } = this.#crowd;
    if (isDraining || context.unavailable !== null || (context.peers.isClustered && context.led.size > 0)) return;
    this.servedMs = this.#thread.nowMs;
    if (this.#isWaiting || places === null || history.queues.isEnding) return;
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
    const destination = { kind: 'stream', name: COUNTED.name } as const;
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

function* valuesIn(bytes: Uint8Array, from: number): Generator<string> {
  const batch = new BatchView();
  for (let at = 0; at < bytes.length; at += batch.byteLength) {
    batch.reset(bytes, at, at + readI32(bytes, at + AT.batchLength) + LENGTH_EXCLUDES);
    while (batch.next())
      if (batch.offset >= from)
        yield String(Buffer.from(batch.recordsBytes.subarray(batch.valueOffset, batch.valueOffset + batch.valueLength)));
  }
}
