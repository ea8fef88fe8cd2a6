import { LATENCY_BYTES, LatencyCells } from '../latency-cells.js';

/** A body begins with the number of its run, of its producer and of the message, and with the microsecond at which it was due. */
export const STAMP_BYTES = 16;

export interface AmqpPlan {
  /** Empty: queues of its own, which are deleted at the end. */
  readonly queue: string;
  readonly queues: number;
  readonly queueType: 'classic' | 'quorum';
  readonly producers: number;
  readonly consumers: number;
  /** Further connections that only have a queue each. */
  readonly idle: number;
  readonly size: number;
  readonly transient: boolean;
  /** Messages per second over all producers; 0: as fast as it goes. */
  readonly rate: number;
  readonly window: number;
  readonly prefetch: number;
  readonly durationMs: number;
  readonly warmupMs: number;
  readonly drainMsMax: number;
  /** The broker's process, or 0. */
  readonly pid: number;
}

/** @returns why the load cannot be run, or the empty text. */
export function faultOfAmqpPlan({ queue, queues, producers, consumers, idle, size, window }: AmqpPlan): string {
  if (producers + consumers + idle === 0) return 'there are neither producers nor consumers';
  if (producers === 0 && consumers > 0 && queue === '') return 'consumers without producers need --queue';
  if (queue !== '' && queues > 1) return '--queue names one queue, so it excludes --queues';
  if (consumers > 0 && consumers < queues) return 'each of --queues needs a consumer';
  if (size < STAMP_BYTES) return `--size must be at least ${STAMP_BYTES}`;
  return producers * window * size > 2 ** 31 ? 'more than 2 GiB would be unconfirmed; lower --window or --size' : '';
}

/** What a load counts, in messages. Times are microseconds since the load began. */
export class AmqpTally {
  sent = 0;
  confirmed = 0;
  nacked = 0;
  /** Of this run, and of others. */
  received = 0;
  foreign = 0;
  /** Came again, or before one that was sent earlier. */
  disordered = 0;
  /** Within the measured time. */
  windowConfirmed = 0;
  windowReceived = 0;
  readonly confirm: LatencyCells = new LatencyCells(new SharedArrayBuffer(LATENCY_BYTES), 0);
  readonly deliver: LatencyCells = new LatencyCells(new SharedArrayBuffer(LATENCY_BYTES), 0);
}

/** What the clients of one load share. */
export interface AmqpRun {
  readonly plan: AmqpPlan;
  readonly tally: AmqpTally;
  /** Tells its messages from those of other runs. */
  readonly id: number;
  nowUs(): number;
  /** Whether a message that was due at one time and is answered at another counts for the figures. */
  isMeasured(dueUs: number, nowUs: number): boolean;
}
