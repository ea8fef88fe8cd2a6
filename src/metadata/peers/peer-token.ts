import { createHmac, timingSafeEqual } from 'node:crypto';
import { Metadata } from '@grpc/grpc-js';

/** Nodes below feature level 6 neither send nor read this header. */
const HEADER = 'robustmq-peer-token-bin';

/**
 * Shows that a peer knows the cluster's token, because the CA of its certificate may also sign for devices and other services. The header
 * has a value that is derived from the token, and which the public API does not accept.
 */
export class PeerToken {
  /** Null if this node has no token. */
  readonly #derived: Buffer | null;

  constructor(token: string) {
    this.#derived = token === '' ? null : createHmac('sha256', token).update('robustmq catalogue stream').digest();
  }

  headers(): Metadata {
    const headers = new Metadata();
    if (this.#derived !== null) headers.set(HEADER, this.#derived);
    return headers;
  }

  check(headers: Metadata): 'accepted' | 'missing' | 'wrong' {
    if (this.#derived === null) return 'accepted';
    const [given] = headers.get(HEADER);
    if (!Buffer.isBuffer(given)) return 'missing';
    return given.length === this.#derived.length && timingSafeEqual(given, this.#derived) ? 'accepted' : 'wrong';
  }
}
