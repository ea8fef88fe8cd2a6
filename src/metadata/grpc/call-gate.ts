import { createHash, timingSafeEqual } from 'node:crypto';
import { type handleUnaryCall, type Metadata, status } from '@grpc/grpc-js';
import { AssertionFailure, assert } from '../../base/assert.js';
import type { Clock } from '../../base/clock.js';
import { isForwarded } from '../../base/forwarded-request.js';
import type { Logger } from '../../base/logger.js';
import { type Checked, requestOf } from './checked-definition.js';
import { CallFailure, notAuthenticated, shuttingDown, starting, statusOf, tooMuch } from './error-status.js';

/** For calls that come without a deadline. */
const DEADLINE_MS_DEFAULT = 10_000;
/** Of the time that a caller has, so much is kept for the answer that says what is wrong. */
const RESERVE_MS = 100;
/** Nobody waits longer for one answer. */
const DEADLINE_MS_MAX = 60_000;
const CALLS_MAX = 10_000;
/** Watches, of all connections together. */
const STREAMS_MAX = 1024;
/** Most clients show only the text of a status, and not the remedy in its metadata. */
const WHICH_TOKEN =
  'send "authorization: Bearer TOKEN" with the token of the cluster (metadata.token), ' +
  'or without one the token in data_path/secrets/grpc-token';

export interface CallGateOptions {
  /** The token that every call needs. */
  readonly token: string;
  /** Every call needs a client certificate of the cluster's CA, in addition to the token. */
  readonly asksForCertificates: boolean;
  readonly clock: Clock;
  readonly log: Logger;
}

/** What a verb needs to know of its call beside the request. */
export interface CallFacts {
  readonly deadlineMs: number;
  /** The token that the call came with. */
  readonly token: string;
  /** Who calls, for the audit log: `grpc 10.0.0.7:49152`. */
  readonly by: string;
}

export type Verb<Q, A> = (request: Q, facts: CallFacts) => Promise<A>;

/** What all calls have, seen from here. */
interface AnyCall {
  readonly metadata: Metadata;
  getAuthContext(): { readonly sslPeerCertificate?: unknown };
  getDeadline(): Date | number;
  getPeer(): string;
}

/** A watch: a call that stays. */
export interface StreamCall extends AnyCall {
  on(event: 'cancelled' | 'close', listener: () => void): unknown;
  emit(event: 'error', error: unknown): boolean;
}

/** Through which every call of the public API comes: who may, how many at once, for how long; and how errors leave. */
export class CallGate {
  readonly #options: CallGateOptions;
  readonly #streams = new Set<StreamCall>();
  #tokenHash: Buffer;
  #calls = 0;
  #isServing = false;
  #isClosed = false;

  constructor(options: CallGateOptions) {
    this.#options = options;
    this.#tokenHash = requiredHashOf(options.token);
  }

  /** Also ends the streams that were opened with the former token. */
  replaceToken(token: string): void {
    this.#tokenHash = requiredHashOf(token);
    for (const call of [...this.#streams]) {
      const refusal = this.#faultOfToken(call);
      if (refusal === null) continue;
      this.#streams.delete(call);
      call.emit('error', statusOf(refusal));
    }
  }

  /** Calls that are under way, streams among them. */
  get underWay(): number {
    return this.#calls + this.#streams.size;
  }

  /** From now on calls that need the catalogue are let through. */
  beginServing(): void {
    this.#isServing = true;
  }

  /** A verb that needs the catalogue. */
  unary<Q, A>(verb: Verb<Q, A>): handleUnaryCall<Q, A> {
    return this.#admitted(verb, () => this.#isServing);
  }

  /** A verb that also serves whoever wants to know why the node does not serve yet. */
  always<Q, A>(verb: Verb<Q, A>): handleUnaryCall<Q, A> {
    return this.#admitted(verb, () => true);
  }

  /** @returns false: it was refused and has ended. Else it counts until it is closed or cancelled, and ends when the node stops. */
  admit(call: StreamCall): boolean {
    const refusal =
      this.#faultOf(call, this.#isServing) ?? (this.#streams.size >= STREAMS_MAX ? tooMuch('too many streams are open') : null);
    if (refusal !== null) {
      call.emit('error', statusOf(refusal));
      return false;
    }
    this.#streams.add(call);
    const leave = (): void => void this.#streams.delete(call);
    call.on('cancelled', leave);
    call.on('close', leave);
    return true;
  }

  /** No more calls; streams end. Calls that are under way may go on. */
  close(): void {
    this.#isClosed = true;
    for (const call of [...this.#streams]) call.emit('error', statusOf(shuttingDown()));
    this.#streams.clear();
  }

  /** What the caller is told of anything that was thrown. Our bugs end the thread. */
  statusOf(error: unknown): ReturnType<typeof statusOf> {
    if (error instanceof AssertionFailure) {
      setImmediate(() => {
        throw error; // Out of the promise that caught it.
      });
    } else if (!(error instanceof CallFailure))
      this.#options.log.error('grpc.failed', 'a gRPC call failed with an internal error', { error });
    return statusOf(error);
  }

  #admitted<Q, A>(verb: Verb<Q, A>, isOpen: () => boolean): handleUnaryCall<Q, A> {
    // The request is asked for within the promise, so that one that is not well is a failure like others.
    const run = async (request: Checked<Q>, facts: CallFacts): Promise<A> => verb(requestOf(request), facts);
    return (call, callback) => {
      const refusal = this.#faultOf(call, isOpen()) ?? (this.#calls >= CALLS_MAX ? tooMuch('too many pending calls') : null);
      if (refusal !== null) {
        callback(statusOf(refusal));
        return;
      }
      const deadlineMs = this.#deadlineMsOf(call);
      const end = this.#begin();
      const timer = setTimeout(() => {
        if (end()) callback({ code: status.DEADLINE_EXCEEDED, details: 'timed out; the change may have been applied' });
      }, deadlineMs);
      call.on('cancelled', () => {
        clearTimeout(timer);
        end();
      });
      const facts = {
        deadlineMs: deadlineMs - Math.min(RESERVE_MS, deadlineMs / 10),
        token: tokenOf(call.metadata),
        by: `grpc ${call.getPeer()}`,
      };
      run(call.request, facts)
        .then(
          (answer) => end() && callback(null, answer),
          (error: unknown) => end() && callback(this.statusOf(error)),
        )
        .finally(() => clearTimeout(timer));
    };
  }

  #begin(): () => boolean {
    this.#calls += 1;
    let isOpen = true;
    return () => {
      if (!isOpen) return false;
      isOpen = false;
      this.#calls -= 1;
      return true;
    };
  }

  #faultOf(call: AnyCall, isOpen: boolean): CallFailure | null {
    if (this.#isClosed) return shuttingDown();
    return this.faultOfCaller(call) ?? (isOpen ? null : starting());
  }

  /** A certificate does not replace the token, because its CA may also sign for devices and other services. */
  faultOfCaller(call: Pick<AnyCall, 'metadata' | 'getAuthContext'>): CallFailure | null {
    // gRPC reports a certificate only if TLS has verified it.
    if (this.#options.asksForCertificates && call.getAuthContext().sslPeerCertificate === undefined)
      return notAuthenticated('a client certificate of the cluster is required');
    return this.#faultOfToken(call);
  }

  /** Without TLS, other nodes must be on this machine, because their token and the catalogue travel unencrypted. */
  faultOfPeer(metadata: Metadata): CallFailure | null {
    if (this.#options.asksForCertificates || !isForwardedCall(metadata)) return null;
    return notAuthenticated('a node that calls through a proxy needs grpc.tls');
  }

  #faultOfToken(call: Pick<AnyCall, 'metadata'>): CallFailure | null {
    const given = tokenOf(call.metadata);
    if (given === '') return notAuthenticated(`a token is required; ${WHICH_TOKEN}`);
    return timingSafeEqual(hashOf(given), this.#tokenHash) ? null : notAuthenticated(`invalid token; ${WHICH_TOKEN}`);
  }

  #deadlineMsOf(call: AnyCall): number {
    const deadline = Number(call.getDeadline());
    if (!Number.isFinite(deadline)) return DEADLINE_MS_DEFAULT;
    return Math.max(1, Math.min(DEADLINE_MS_MAX, deadline - this.#options.clock.nowMs()));
  }
}

function isForwardedCall(metadata: Metadata): boolean {
  return isForwarded((name) => metadata.get(name).join());
}

function tokenOf(metadata: Metadata): string {
  const [given] = metadata.get('authorization');
  return typeof given === 'string' && /^bearer /i.test(given) ? given.slice('bearer '.length) : '';
}

function requiredHashOf(token: string): Buffer {
  assert(token !== '', 'the port has a token');
  return hashOf(token);
}

/** Of the same length for every token, so that comparing takes the same time. */
function hashOf(token: string): Buffer {
  return createHash('sha256').update(token).digest();
}
