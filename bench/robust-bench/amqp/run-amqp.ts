import { setTimeout as delay } from 'node:timers/promises';
import { BrokerProcess } from '../broker-process.js';
import { jsonOf } from '../kafka/kafka-report.js';
import type { Screen } from '../run-series.js';
import { declareQueue, deleteQueue, Producer, startConsumer } from './amqp-clients.js';
import { type AmqpAddress, AmqpLink } from './amqp-link.js';
import { type AmqpPlan, type AmqpRun, AmqpTally } from './amqp-plan.js';
import { type AmqpOutcome, formatOutcome, outcomeOf } from './amqp-report.js';

const CONNECTING_MAX = 50;
const LOOK_MS = 20;
/** If nothing arrives for so long after the measured time, the rest is lost. */
const QUIET_MS = 5000;

export interface AmqpRequest {
  readonly address: AmqpAddress;
  readonly plan: AmqpPlan;
  readonly output: 'table' | 'json';
}

/** @returns whether nothing was wrong. */
export async function runAmqp({ address, plan, output }: AmqpRequest, screen: Screen, signal: AbortSignal): Promise<boolean> {
  const load = new AmqpLoad(address, plan, signal);
  const outcome = await load.measure(screen).finally(() => load.close());
  screen.out(output === 'json' ? jsonOf(plan, outcome) : formatOutcome(plan, outcome));
  return outcome.faults.length === 0;
}

/** One load, from its first connection to the deletion of its queues. */
class AmqpLoad implements AmqpRun {
  readonly plan: AmqpPlan;
  readonly tally = new AmqpTally();
  readonly id = Math.floor(Math.random() * 2 ** 31);
  readonly #address: AmqpAddress;
  readonly #signal: AbortSignal;
  readonly #queues: readonly string[];
  readonly #links: AmqpLink[] = [];
  readonly #timers: NodeJS.Timeout[] = [];
  #startMs = performance.now();

  constructor(address: AmqpAddress, plan: AmqpPlan, signal: AbortSignal) {
    this.plan = plan;
    this.#address = address;
    this.#signal = signal;
    this.#queues = plan.queue === '' ? Array.from({ length: plan.queues }, (_, at) => `robust-bench-${this.id}-${at}`) : [plan.queue];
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

  async measure({ live }: Screen): Promise<AmqpOutcome> {
    const { plan, tally } = this;
    const broker = plan.pid === 0 ? null : new BrokerProcess(plan.pid);
    const first = await this.#connect();
    for (const queue of this.#queues) await declareQueue(first, queue, plan.queueType, false);
    const beforeKib = broker?.residentKib() ?? 0;
    await this.#forEach(plan.idle, (link) => declareQueue(link, '', 'classic', true));
    const idleKib = broker === null || plan.idle === 0 ? null : (broker.residentKib() - beforeKib) / plan.idle;
    const queueOf = (number: number): string => this.#queues[number % this.#queues.length];
    const producers: Producer[] = [];
    await this.#forEach(plan.consumers, (link, number) => startConsumer(link, this, queueOf(number)));
    await this.#forEach(plan.producers, async (link, number) => {
      producers.push(await Producer.open(link, this, number, queueOf(number)));
    });
    const pump = (): void => {
      for (const producer of producers) producer.pump();
    };
    this.#startMs = performance.now();
    for (const producer of producers) producer.start();
    if (plan.rate > 0) this.#timers.push(setInterval(pump, 1));
    if (live !== null) this.#showProgress(live);
    const readCpu = async (atMs: number): Promise<readonly [own: number, broker: number]> => {
      await delay(Math.max(0, atMs - this.nowUs() / 1000), null, { signal: this.#signal });
      const { user, system } = process.cpuUsage();
      return [(user + system) / 1e6, broker?.cpuSeconds() ?? 0];
    };
    const from = await readCpu(plan.warmupMs);
    const to = await readCpu(plan.warmupMs + plan.durationMs);
    pump();
    await this.#drain();
    const cpu = { own: to[0] - from[0], broker: broker === null ? null : to[1] - from[1] };
    const failures = this.#links.flatMap(({ failure }) => (failure === null ? [] : [failure.message]));
    return outcomeOf(plan, tally, cpu, idleKib, failures);
  }

  async close(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer);
    const [first, ...others] = this.#links;
    await Promise.all(others.map((link) => link.close()));
    if (first === undefined) return;
    try {
      if (this.plan.queue === '' && first.failure === null) for (const queue of this.#queues) await deleteQueue(first, queue);
    } finally {
      await first.close();
    }
  }

  async #connect(): Promise<AmqpLink> {
    this.#signal.throwIfAborted();
    const link = await AmqpLink.open(this.#address);
    this.#links.push(link);
    return link;
  }

  /** Opens so many connections, a few at a time. */
  async #forEach(count: number, use: (link: AmqpLink, number: number) => Promise<void>): Promise<void> {
    for (let from = 0; from < count; from += CONNECTING_MAX) {
      const numbers = Array.from({ length: Math.min(CONNECTING_MAX, count - from) }, (_, at) => from + at);
      for (const result of await Promise.allSettled(numbers.map(async (number) => await use(await this.#connect(), number))))
        if (result.status === 'rejected') throw result.reason;
    }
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
