import type { Logger } from '../base/logger.js';
import { type LogRate, RateLimitedLog } from '../base/rate-limited-log.js';
import { HANDSHAKE_FAILURE, HANDSHAKES_DONE, HEADER_REFUSAL, HEADERS_ACCEPTED } from '../telemetry/metrics/way-in.js';

export type HandshakeReason = keyof typeof HANDSHAKE_FAILURE;
export type HeaderReason = keyof typeof HEADER_REFUSAL;

export interface HandshakeFailure {
  readonly reason: HandshakeReason;
  /** OpenSSL's own words. */
  readonly detail?: string;
}

const HANDSHAKE_CAUSES: Readonly<Record<HandshakeReason, string>> = {
  closed: "the client closed the connection; it may not trust the broker's certificate",
  timeout: 'it took longer than handshake_timeout',
  'not-tls': 'the client does not speak TLS',
  'nothing-in-common': 'the client has no version, cipher, group or protocol in common with the listener',
  'client-certificate': "the client's certificate is missing or not valid",
  'pre-shared-key': "the client's pre-shared key is unknown or wrong",
  'refused-by-client': "the client refused to go on; it may not trust the broker's certificate",
  'too-many': 'too many clients are waiting for a handshake',
  other: 'the client sent an invalid message',
};

const HEADER_CAUSES: Readonly<Record<Exclude<HeaderReason, 'closed'>, string>> = {
  'not-trusted': 'its address is not in proxy_trusted',
  malformed: 'it does not begin with a valid PROXY header',
  timeout: 'its PROXY header did not arrive in time',
};

/** Each kind of refusal has this rate to itself, so that a flood of one kind cannot hide another. */
const LOG_RATE: LogRate = { lines: 5, periodMs: 60_000 };

/** Counts what becomes of one listener's sockets before a protocol has them, and logs the refusals at a bounded rate. */
export class ListenerEvents {
  readonly #counts: Float64Array;
  readonly #log: Logger;
  readonly #nowMs: () => number;
  readonly #logsByKind: Map<string, RateLimitedLog> = new Map();

  /** @param counts the listener's block of way-in.ts. */
  constructor(counts: Float64Array, log: Logger, nowMs: () => number) {
    this.#counts = counts;
    this.#log = log;
    this.#nowMs = nowMs;
  }

  onHandshakeDone(): void {
    this.#counts[HANDSHAKES_DONE] += 1;
  }

  onHandshakeFailed({ reason, detail }: HandshakeFailure, address: string): void {
    this.#counts[HANDSHAKE_FAILURE[reason]] += 1;
    const cause = detail ? `${HANDSHAKE_CAUSES[reason]} (${detail})` : HANDSHAKE_CAUSES[reason];
    this.#warn('tls.handshake-failed', reason, `a TLS handshake failed: ${cause}`, address);
  }

  /** A client left a TLS port without sending a byte. Health checks do that all day, so it is not logged. */
  onClosedBeforeHandshake(): void {
    this.#counts[HANDSHAKE_FAILURE.closed] += 1;
  }

  onHeaderAccepted(): void {
    this.#counts[HEADERS_ACCEPTED] += 1;
  }

  onHeaderRefused(reason: HeaderReason, address: string): void {
    this.#counts[HEADER_REFUSAL[reason]] += 1;
    if (reason !== 'closed') this.#warn('proxy.refused', reason, `a connection was refused: ${HEADER_CAUSES[reason]}`, address);
  }

  onWebSocketRefused(cause: string, address: string): void {
    this.#warn('websocket.refused', 'websocket', `a WebSocket was refused: ${cause}`, address);
  }

  onCompressionDeclined(address: string): void {
    const sentence = 'a WebSocket is served without compression, because the memory for it is used up; see docs/websocket.md';
    this.#warn('websocket.uncompressed', 'memory', sentence, address);
  }

  #warn(event: string, reason: string, sentence: string, address: string): void {
    const kind = `${event} ${reason}`;
    const log = this.#logsByKind.get(kind) ?? new RateLimitedLog(this.#log, { monotonicMs: this.#nowMs }, LOG_RATE);
    this.#logsByKind.set(kind, log);
    log.warn(event, sentence, { reason, address });
  }
}
