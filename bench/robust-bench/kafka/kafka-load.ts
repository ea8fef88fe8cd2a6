import { setTimeout as delay } from 'node:timers/promises';
import { EVENT, ROW_CONNECTION, ROW_INTS, ROW_KIND, ROW_LENGTH, ROW_OFFSET, type Transport } from '../../../src/transport/ports.js';
import { type ThreadTime, withWaiting } from '../generator-limit.js';
import { MonotonicMicros } from '../monotonic-micros.js';
import type { BenchTopic } from './bench-topic.js';
import { type Consumer, ConsumerSet } from './consumer-set.js';
import { connectAll, type Role, rolesOf, turnOf } from './kafka-clients.js';
import type { KafkaPlan } from './kafka-plan.js';
import { KafkaTally, type Window } from './kafka-tally.js';
import { ProduceFrames } from './produce-frames.js';
import { ProducerSet } from './producer-set.js';

const DRAIN_POLL_MS = 20;
/** Nothing arriving for so long after the window: the rest is lost. */
const QUIET_MS = 3000;
const NAP_MS = 0.1;
const NOBODY_WAKES = new Int32Array(new SharedArrayBuffer(4));

/** One load on one transport, from the first connection to the last record. */
export class KafkaLoad {
  readonly tally: KafkaTally = new KafkaTally();
  readonly #plan: KafkaPlan;
  readonly #transport: Transport;
  readonly #clock = new MonotonicMicros();
  readonly #window: Window;
  readonly #producers: ProducerSet | null;
  readonly #consumers: ConsumerSet;
  readonly #roles: readonly Role[];
  /** By connection. */
  readonly #producerOf: number[] = [];
  readonly #consumerOf: (Consumer | undefined)[] = [];
  #startUs = 0;
  #nappedMs = 0;
  #isEnding = false;
  #failure: unknown = null;

  constructor(plan: KafkaPlan, transport: Transport, topic: BenchTopic, run: number) {
    this.#plan = plan;
    this.#transport = transport;
    this.#window = { fromUs: plan.warmupMs * 1000, toUs: (plan.warmupMs + plan.durationMs) * 1000 };
    this.#roles = rolesOf(plan, topic.partitions);
    const partitionOf = this.#roles.flatMap((role) => (role.kind === 'producer' ? [role.partition.partition] : []));
    const frames = plan.producers === 0 ? null : new ProduceFrames(plan, topic.name, run, partitionOf);
    const topicBytes = Buffer.byteLength(topic.name);
    this.#producers = frames === null ? null : new ProducerSet(plan, transport, frames, topicBytes, this.tally, this.#window);
    this.#consumers = new ConsumerSet(plan, topic.name, run, this.tally, this.#window);
  }

  get connections(): number {
    return this.#roles.length;
  }

  threadTime(): ThreadTime {
    return withWaiting(performance.eventLoopUtilization(), this.#nappedMs);
  }

  /** @param offsets where consumers begin, by partition. */
  async connect(offsets: readonly number[]): Promise<void> {
    const connections = await connectAll(this.#transport, this.#roles);
    for (const [at, role] of this.#roles.entries()) {
      const connection = connections[at];
      if (role.kind === 'producer') {
        this.#producerOf[connection] = role.producer;
        this.#producers?.bind(role.producer, connection);
      } else {
        const places = role.partitions.map(({ partition }) => [partition, offsets[partition] ?? 0] as const);
        this.#consumerOf[connection] = { connection, offsets: new Map(places) };
      }
    }
    turnOf(this.#transport).take = (rowCount) => {
      try {
        this.#onTurn(rowCount);
      } catch (error) {
        this.#failure = error; // Told by who waits for the load.
      }
    };
  }

  /** `atWindow` is called where the measured time begins and ends. Rejects as soon as the signal comes. */
  async run(atWindow: () => void, signal: AbortSignal): Promise<void> {
    signal.addEventListener('abort', () => {
      this.#failure = signal.reason;
    });
    this.#startUs = this.#clock.now();
    for (const consumer of this.#consumerOf) if (consumer !== undefined) this.#consumers.fetch(consumer, this.#transport.commands);
    this.#transport.submit();
    this.#pump();
    for (const atUs of [this.#window.fromUs, this.#window.toUs]) {
      await this.#sleep(Math.max(0, (atUs - this.#nowUs()) / 1000));
      atWindow();
    }
    await this.#drain();
    this.#isEnding = true;
  }

  /** Waits for what is still under way, as long as some of it arrives. */
  async #drain(): Promise<void> {
    const { tally } = this;
    const untilUs = this.#nowUs() + this.#plan.drainMsMax * 1000;
    let progress = -1;
    let quietSinceUs = this.#nowUs();
    while (this.#plan.producers > 0 && this.#nowUs() < untilUs && this.#nowUs() - quietSinceUs < QUIET_MS * 1000) {
      const isAnswered = tally.acknowledged + tally.refused >= tally.sent;
      if (isAnswered && (this.#plan.consumers === 0 || tally.received >= tally.acknowledged)) return;
      const moved = tally.acknowledged + tally.refused + tally.received;
      if (moved !== progress) quietSinceUs = this.#nowUs();
      progress = moved;
      await this.#sleep(DRAIN_POLL_MS);
    }
  }

  async #sleep(ms: number): Promise<void> {
    const untilUs = this.#nowUs() + ms * 1000;
    do {
      if (this.#failure !== null) {
        this.#isEnding = true;
        throw this.#failure;
      }
      await delay(Math.min(100, Math.max(0, (untilUs - this.#nowUs()) / 1000)));
    } while (this.#nowUs() < untilUs);
  }

  #nowUs(): number {
    return this.#clock.now() - this.#startUs;
  }

  /** What is due without anything having arrived. */
  #pump(): void {
    if (this.#isEnding || this.#producers === null) return;
    const sentBefore = this.tally.sent;
    const isOpen = this.#producers.pumpAll(this.#nowUs());
    this.#transport.submit();
    if (!isOpen) return;
    // Without acknowledgements, a turn that sends nothing means that all sockets are full.
    if (this.#plan.rate > 0 || (this.#plan.acks === 0 && this.tally.sent === sentBefore)) setImmediate(() => this.#pumpAfterNap());
    else if (this.#plan.acks === 0) setImmediate(() => this.#pump());
  }

  /** Timers are too coarse for a rate, and a thread that spins keeps the kernel's work for the disk from its core: that would count as the broker's latency. */
  #pumpAfterNap(): void {
    const fromMs = performance.now();
    Atomics.wait(NOBODY_WAKES, 0, 0, NAP_MS);
    this.#nappedMs += performance.now() - fromMs;
    this.#pump();
  }

  #onTurn(rowCount: number): void {
    const { rows, arena, commands } = this.#transport;
    const nowUs = this.#nowUs();
    for (let row = 0; row < rowCount * ROW_INTS; row += ROW_INTS) {
      const connection = rows[row + ROW_CONNECTION];
      const kind = rows[row + ROW_KIND];
      const at = rows[row + ROW_OFFSET];
      const consumer = this.#consumerOf[connection];
      const producer = this.#producerOf[connection];
      if (kind === EVENT.frame && consumer !== undefined) {
        this.#consumers.onAnswer(consumer, arena, at, at + rows[row + ROW_LENGTH], nowUs);
        if (!this.#isEnding) this.#consumers.fetch(consumer, commands);
      } else if (kind === EVENT.frame) {
        this.#producers?.onAnswer(producer, arena, at, nowUs);
        this.#producers?.pump(producer, nowUs);
      } else if (kind === EVENT.closed) {
        if (!this.#isEnding) this.tally.dropped += 1;
        if (consumer === undefined) this.#producers?.onClosed(producer);
        commands.release(connection);
      } else if (consumer === undefined) this.#producers?.onEvent(producer, kind);
    }
  }
}
