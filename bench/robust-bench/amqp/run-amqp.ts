import { BrokerProcess } from '../broker-process.js';
import { type ConfirmedOutcome, formatOutcome, outcomeOf } from '../confirmed/report.js';
import { TimedRun } from '../confirmed/timed-run.js';
import { jsonOf } from '../kafka/kafka-report.js';
import type { Screen } from '../run-series.js';
import { declareQueue, deleteQueue, Producer, startConsumer } from './amqp-clients.js';
import { type AmqpAddress, AmqpLink } from './amqp-link.js';
import type { AmqpPlan } from './amqp-plan.js';

const CONNECTING_MAX = 50;

export interface AmqpRequest {
  readonly address: AmqpAddress;
  readonly plan: AmqpPlan;
  readonly output: 'table' | 'json';
}

/** @returns whether nothing was wrong. */
export async function runAmqp({ address, plan, output }: AmqpRequest, screen: Screen, signal: AbortSignal): Promise<boolean> {
  const load = new AmqpLoad(address, plan, signal);
  const outcome = await load.measure(screen).finally(() => load.close());
  screen.out(output === 'json' ? jsonOf(plan, outcome) : formatOutcome('amqp', `${plan.queues} ${plan.queueType} queues`, plan, outcome));
  return outcome.faults.length === 0;
}

/** One load, from its first connection to the deletion of its queues. */
class AmqpLoad extends TimedRun<AmqpPlan> {
  readonly #address: AmqpAddress;
  readonly #signal: AbortSignal;
  readonly #queues: readonly string[];
  readonly #links: AmqpLink[] = [];

  constructor(address: AmqpAddress, plan: AmqpPlan, signal: AbortSignal) {
    super(plan, signal);
    this.#address = address;
    this.#signal = signal;
    this.#queues = plan.queue === '' ? Array.from({ length: plan.queues }, (_, at) => `robust-bench-${this.id}-${at}`) : [plan.queue];
  }

  async measure({ live }: Screen): Promise<ConfirmedOutcome> {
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
    const cpu = await this.drive(producers, live);
    const failures = this.#links.flatMap(({ failure }) => (failure === null ? [] : [failure.message]));
    return outcomeOf(plan, tally, cpu, idleKib, failures);
  }

  async close(): Promise<void> {
    this.stopTimers();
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
}
