import type { Clock } from '../../../base/clock.js';
import type { EventLoop } from '../../../base/event-loop.js';
import type { FillPace } from '../../../journal/replication/ports.js';

export type RunningFill = readonly [lane: number, isTooSlow: boolean];

/** A fill that is slower than its lane gets this share of the rate, so that the fills end one after another instead of never. */
const PRIORITY_SHARE = 7 / 8;
/** The time that the last part took counts towards the next one, up to this much. */
const CREDIT_MS_MAX = 1000;
/** A waiting fill looks at its share this often, because that rises when other fills end. */
const LOOK_MS = 250;

export interface FillRatesParts {
  readonly clock: Clock;
  readonly loop: EventLoop;
  /** Bytes per second that the node may pull; 0 for no limit. */
  copyRate(): number;
  /** The fills that the other threads of this node have announced. */
  otherFills(): readonly RunningFill[];
}

/** The share of the node's rate that one of its fills gets. */
export function shareOfFill(lane: number, fills: readonly RunningFill[]): number {
  const first = Math.min(...fills.flatMap(([other, isTooSlow]) => (isTooSlow ? [other] : [])));
  if (fills.length === 1 || first === Number.POSITIVE_INFINITY) return 1 / fills.length;
  return lane === first ? PRIORITY_SHARE : (1 - PRIORITY_SHARE) / (fills.length - 1);
}

interface Account {
  isTooSlow: boolean;
  /** The bytes that were copied ahead of the rate, as of `settledMs`. */
  owedBytes: number;
  settledMs: number;
}

/** Divides `cluster.copy_rate` among the fills that are running on the node, whichever threads they are on. */
export class FillRates {
  readonly #parts: FillRatesParts;
  readonly #accounts = new Map<number, Account>();

  constructor(parts: FillRatesParts) {
    this.#parts = parts;
  }

  /** The fills of this thread. */
  get running(): RunningFill[] {
    return Array.from(this.#accounts, ([lane, { isTooSlow }]) => [lane, isTooSlow]);
  }

  of(lane: number): FillPace {
    return {
      wait: (bytes, isTooSlow, resume) => {
        const account = this.#accounts.get(lane) ?? { isTooSlow, owedBytes: 0, settledMs: this.#parts.clock.monotonicMs() };
        this.#accounts.set(lane, account);
        account.isTooSlow = isTooSlow;
        account.owedBytes += bytes;
        this.#resumeWhenPaid(lane, account, resume);
      },
      end: () => void this.#accounts.delete(lane),
    };
  }

  #resumeWhenPaid(lane: number, account: Account, resume: () => void): void {
    const { clock, loop, copyRate, otherFills } = this.#parts;
    const isLimited = copyRate() > 0 && this.#accounts.get(lane) === account;
    const bytesPerMs = isLimited ? (copyRate() * shareOfFill(lane, [...this.running, ...otherFills()])) / 1000 : 0;
    const nowMs = clock.monotonicMs();
    const owedBytes = account.owedBytes - (nowMs - account.settledMs) * bytesPerMs;
    account.owedBytes = isLimited ? Math.max(owedBytes, -CREDIT_MS_MAX * bytesPerMs) : 0;
    account.settledMs = nowMs;
    if (account.owedBytes < 1) resume();
    else loop.after(Math.min(LOOK_MS, Math.ceil(account.owedBytes / bytesPerMs)), () => this.#resumeWhenPaid(lane, account, resume));
  }
}
