import { LATENCY_BYTES, LatencyCells } from '../latency-cells.js';

/* A load whose producers wait for a confirmation of each message, as those of AMQP and RocketMQ do. */

/** A body begins with the number of its run, of its producer and of the message, and with the microsecond at which it was due. */
export const STAMP_BYTES = 16;

/** Where the fields of a body's stamp are. */
export const STAMP = { run: 0, producer: 4, sequence: 8, dueUs: 12 } as const;

export interface ConfirmedPlan {
  readonly producers: number;
  readonly consumers: number;
  readonly size: number;
  /** Messages per second over all producers; 0: as fast as it goes. */
  readonly rate: number;
  readonly window: number;
  readonly durationMs: number;
  readonly warmupMs: number;
  readonly drainMsMax: number;
  /** The broker's process, or 0. */
  readonly pid: number;
}

/** What a load counts, in messages. Times are microseconds since the load began. */
export class LoadTally {
  sent = 0;
  confirmed = 0;
  nacked = 0;
  /** Of this run, and of others. */
  received = 0;
  foreign = 0;
  /** Came again, or before one that was sent earlier. */
  disordered = 0;
  /** Within the measured time. */
  windowSent = 0;
  windowConfirmed = 0;
  windowReceived = 0;
  readonly confirm: LatencyCells = new LatencyCells(new SharedArrayBuffer(LATENCY_BYTES), 0);
  readonly deliver: LatencyCells = new LatencyCells(new SharedArrayBuffer(LATENCY_BYTES), 0);
}
