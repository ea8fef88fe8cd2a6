import { createHmac, timingSafeEqual } from 'node:crypto';
import { Metadata } from '@grpc/grpc-js';

/** Without TLS, nodes below feature level 13 neither send nor read this header. */
const HEADER = 'robustmq-peer-token-bin';

/**
 * Shows that a peer knows the cluster's token, because any local program can reach a port on loopback, and the CA of a certificate may
 * also sign for devices and other services. The header has a value that is derived from the token, and which the public API does not
 * accept.
 */
export class PeerToken {
  /** Null if this node has no token, and so accepts no peer. */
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
    if (this.#derived === null) return 'wrong';
    const [given] = headers.get(HEADER);
    if (!Buffer.isBuffer(given)) return 'missing';
    return given.length === this.#derived.length && timingSafeEqual(given, this.#derived) ? 'accepted' : 'wrong';
  }
}
