import { setTimeout as delay } from 'node:timers/promises';
import { BrokerProcess } from '../broker-process.js';
import { busyShareOf, type ThreadTime } from '../generator-limit.js';
import type { CpuUse } from '../kafka/kafka-report.js';
import type { Screen } from '../run-series.js';
import type { ConfirmedPlan } from './plan.js';
import { LoadTally, STAMP, STAMP_BYTES } from './plan.js';

const LOOK_MS = 20;
/** If nothing arrives for so long after the measured time, the rest is lost. */
const QUIET_MS = 5000;

export interface PacedProducer {
  start(): void;
  /** Sends what is due and fits into the window. */
  pump(): void;
}

/** The clock, the pace and the counts that the clients of one load share. */
export class TimedRun<Plan extends ConfirmedPlan> {
  readonly plan: Plan;
  readonly tally: LoadTally = new LoadTally();
  /** Tells its messages from those of other runs. */
  readonly id: number = Math.floor(Math.random() * 2 ** 31);
  readonly #signal: AbortSignal;
  readonly #timers: NodeJS.Timeout[] = [];
  #startMs = performance.now();

  constructor(plan: Plan, signal: AbortSignal) {
    this.plan = plan;
    this.#signal = signal;
  }

  nowUs(): number {
    return (performance.now() - this.#startMs) * 1000;
  }

  /** At a given rate a message counts by when it was due, however late it comes. */
  isMeasured(dueUs: number, nowUs: number): boolean {
    const { rate, warmupMs, durationMs } = this.plan;
    const ms = (rate > 0 ? dueUs : nowUs) / 1000;
    return ms >= warmupMs && ms < warmupMs + durationMs;
  }

  /** How many messages the producer with this number should have sent by now. */
  dueCount(producer: number, nowUs: number): number {
    const { rate, producers, warmupMs, durationMs } = this.plan;
    const endUs = (warmupMs + durationMs) * 1000;
    if (rate > 0) return Math.ceil(((Math.min(nowUs, endUs) * rate) / 1e6 - producer) / producers);
    return nowUs < endUs ? Number.POSITIVE_INFINITY : 0;
  }

  dueUsOf(producer: number, sequence: number, nowUs: number): number {
    const { rate, producers } = this.plan;
    return Math.floor(rate > 0 ? ((sequence * producers + producer) * 1e6) / rate : nowUs);
  }

  /** Counts a body by its stamp. @param next the least sequence number of each producer that may still come; null for any order. */
  countArrival(next: Float64Array | null, bytes: Buffer, from: number, to: number): void {
    const { tally } = this;
    const nowUs = this.nowUs();
    const isOwn = to - from >= STAMP_BYTES && bytes.readUInt32BE(from + STAMP.run) === this.id;
    const dueUs = isOwn ? bytes.readUInt32BE(from + STAMP.dueUs) : nowUs;
    const isMeasured = this.isMeasured(dueUs, nowUs);
    if (isMeasured) tally.windowReceived += 1;
    if (!isOwn) {
      tally.foreign += 1;
      return;
    }
    const producer = bytes.readUInt32BE(from + STAMP.producer);
    const sequence = bytes.readUInt32BE(from + STAMP.sequence);
    tally.received += 1;
    if (isMeasured) tally.deliver.record(Math.floor(nowUs - dueUs), 1);
    if (next === null) return;
    if (sequence < next[producer]) tally.disordered += 1;
    else next[producer] = sequence + 1;
  }

  /** Runs the producers for the planned time, and waits for the rest. @returns the processor time of the measured part. */
  async drive(producers: readonly PacedProducer[], live: Screen['live']): Promise<CpuUse> {
    const { plan } = this;
    const broker = plan.pid === 0 ? null : new BrokerProcess(plan.pid);
    const pump = (): void => {
      for (const producer of producers) producer.pump();
    };
    this.#startMs = performance.now();
    for (const producer of producers) producer.start();
    if (plan.rate > 0) this.#timers.push(setInterval(pump, 1));
    if (live !== null) this.#showProgress(live);
    const readCpu = async (atMs: number): Promise<readonly [own: number, broker: number, thread: ThreadTime]> => {
      await delay(Math.max(0, atMs - this.nowUs() / 1000), null, { signal: this.#signal });
      const { user, system } = process.cpuUsage();
      return [(user + system) / 1e6, broker?.cpuSeconds() ?? 0, performance.eventLoopUtilization()];
    };
    const from = await readCpu(plan.warmupMs);
    const sentBefore = this.tally.sent;
    const to = await readCpu(plan.warmupMs + plan.durationMs);
    this.tally.windowSent = this.tally.sent - sentBefore;
    pump();
    await this.#drain();
    return { own: to[0] - from[0], broker: broker === null ? null : to[1] - from[1], busyShare: busyShareOf(from[2], to[2]) };
  }

  stopTimers(): void {
    for (const timer of this.#timers) clearInterval(timer);
  }

  /** Waits for what is in flight, as long as some of it arrives. */
  async #drain(): Promise<void> {
    const { plan, tally } = this;
    const untilMs = performance.now() + plan.drainMsMax;
    let progress = -1;
    let quietUntilMs = untilMs;
    while (performance.now() < Math.min(untilMs, quietUntilMs)) {
      if (tally.confirmed + tally.nacked >= tally.sent && (plan.consumers === 0 || tally.received >= tally.confirmed)) return;
      const moved = tally.confirmed + tally.nacked + tally.received + tally.foreign;
      if (moved !== progress) quietUntilMs = performance.now() + QUIET_MS;
      progress = moved;
      await delay(LOOK_MS, null, { signal: this.#signal });
    }
  }

  #showProgress(live: (line: string) => void): void {
    const { tally } = this;
    let [second, confirmed, received] = [0, 0, 0];
    const show = (): void => {
      second += 1;
      const arrived = tally.received + tally.foreign;
      live(`${String(second).padStart(4)} s  confirmed ${tally.confirmed - confirmed}/s  consumed ${arrived - received}/s`);
      confirmed = tally.confirmed;
      received = arrived;
    };
    this.#timers.push(setInterval(show, 1000));
  }
}
