import type { ConfirmedPlan } from '../confirmed/plan.js';
import { STAMP_BYTES } from '../confirmed/plan.js';

export interface AmqpPlan extends ConfirmedPlan {
  /** Empty: queues of its own, which are deleted at the end. */
  readonly queue: string;
  readonly queues: number;
  readonly queueType: 'classic' | 'quorum';
  /** Further connections that only have a queue each. */
  readonly idle: number;
  readonly transient: boolean;
  readonly prefetch: number;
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
