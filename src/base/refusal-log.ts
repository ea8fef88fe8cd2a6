import type { Clock } from './clock.js';
import type { Logger } from './logger.js';
import { type LogRate, RateLimitedLog } from './rate-limited-log.js';

const RATE: LogRate = { lines: 5, periodMs: 10_000 };
/** Further causes share one rate until the table is cleared, which happens at most once in a period. */
const CAUSES_MAX = 16;
const CAUSE_LENGTH_MAX = 256;
/** Numbers and quoted names differ between refusals that have the same cause. */
const VARYING = /\d\w*|(?<!\w)(["']).*?(\1|$)/g;

type Fields = Readonly<Record<string, string>>;

/** Logs why clients are refused. Each cause has its own rate, so that one client that keeps retrying cannot hide the refusal of another. */
export class RefusalLog {
  readonly #log: Logger;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #logsByCause = new Map<string, RateLimitedLog>();
  readonly #overflow: RateLimitedLog;
  #clearAtMs = 0;

  constructor(log: Logger, clock: Pick<Clock, 'monotonicMs'>) {
    this.#log = log;
    this.#clock = clock;
    this.#overflow = new RateLimitedLog(log, clock, RATE);
  }

  info(event: string, sentence: string, fields: Fields): void {
    this.#logOf(sentence).info(event, sentence, fields);
  }

  warn(event: string, sentence: string, fields: Fields): void {
    this.#logOf(sentence).warn(event, sentence, fields);
  }

  #logOf(sentence: string): RateLimitedLog {
    const logs = this.#logsByCause;
    const cause = sentence.slice(0, CAUSE_LENGTH_MAX).replace(VARYING, '');
    const known = logs.get(cause);
    if (known !== undefined) return known;
    const nowMs = this.#clock.monotonicMs();
    if (logs.size === CAUSES_MAX) {
      if (nowMs < this.#clearAtMs) return this.#overflow;
      logs.clear();
    }
    if (logs.size === 0) this.#clearAtMs = nowMs + RATE.periodMs;
    const log = new RateLimitedLog(this.#log, this.#clock, RATE);
    logs.set(cause, log);
    return log;
  }
}

/** Causes that all protocols have. */
export const TLS_ON_PLAIN_PORT = 'the client began a TLS handshake, but this listener does not use TLS';
export const READS_TOO_SLOWLY = 'the client did not read its socket, and too much output was waiting for it';

/** Whether the first two bytes of a connection, as a big-endian number, begin a TLS handshake record (RFC 8446 §5.1). */
export function isTlsHandshake(firstBytes: number): boolean {
  return firstBytes === 0x1603;
}
