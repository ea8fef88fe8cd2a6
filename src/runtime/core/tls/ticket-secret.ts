import { createHash, hkdfSync, randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { makeDurableDirectory, writeDurableFile } from '../../../base/durable-file.js';
import type { Logger } from '../../../base/logger.js';
import { TICKET_KEYS_BYTES, TICKET_LIFETIME_SECONDS, type TlsMaterial } from '../../../transport/tls/material.js';

/*
  The file secrets/tls-ticket-key has one line:

    <time of creation, in ms since 1970> <32 random bytes in hex>

  The nodes of a cluster do not share it. Whoever has it can forge a ticket for any client certificate, and the secrets that all nodes
  have are never rotated or are known to gRPC clients too.
*/
const LINE = /^(\d{1,15}) ([0-9a-f]{64})\n$/;
const SECRET_BYTES = 32;

interface Secret {
  readonly createdAtMs: number;
  readonly bytes: Buffer;
}

/** The secret from which the keys of TLS session tickets are derived. It is kept over a restart, and replaced once a week. */
export class TicketSecret {
  readonly #path: string;
  readonly #log: Logger;
  /** Null until a listener needs it. */
  #secret: Secret | null = null;

  constructor(dataPath: string, log: Logger) {
    this.#path = join(dataPath, 'secrets', 'tls-ticket-key');
    this.#log = log;
  }

  /**
   * Returns the material with its ticket keys. They change with the files and the rules, because a resumed session is not verified again.
   * @param rules the settings of the listener that a session depends on.
   */
  applyTo(material: TlsMaterial, rules: unknown, nowMs: number): TlsMaterial {
    this.#secret ??= this.#read(nowMs) ?? this.#create(nowMs);
    const { cert, key, ca, crl, byServerName, preSharedKeys } = material;
    const context = createHash('sha256').update(JSON.stringify([rules, cert, key, ca, crl, byServerName, preSharedKeys.size]));
    return { ...material, ticketKeys: new Uint8Array(hkdfSync('sha256', this.#secret.bytes, '', context.digest(), TICKET_KEYS_BYTES)) };
  }

  /** @returns whether the secret was replaced, so that all listeners need new keys. */
  maybeRotate(nowMs: number): boolean {
    if (this.#secret === null || !isDue(this.#secret, nowMs)) return false;
    this.#secret = this.#create(nowMs);
    return true;
  }

  /** Returns null if the file is missing, damaged or too old. That only costs each client a full handshake. */
  #read(nowMs: number): Secret | null {
    try {
      const match = LINE.exec(readFileSync(this.#path, 'latin1'));
      const secret = match === null ? null : { createdAtMs: Number(match[1]), bytes: Buffer.from(match[2], 'hex') };
      return secret === null || isDue(secret, nowMs) ? null : secret;
    } catch {
      return null;
    }
  }

  #create(nowMs: number): Secret {
    const bytes = randomBytes(SECRET_BYTES);
    try {
      makeDurableDirectory(dirname(this.#path), 0o700);
      writeDurableFile(this.#path, `${nowMs} ${bytes.toString('hex')}\n`);
    } catch (error) {
      this.#log.warn('tls.ticket-key-lost', 'the key of TLS session tickets cannot be saved; sessions will not resume after a restart', {
        error,
      });
    }
    return { createdAtMs: nowMs, bytes };
  }
}

/** A time far in the future is due as well, because a clock that was wrong must not keep a secret for years. */
function isDue({ createdAtMs }: Secret, nowMs: number): boolean {
  return Math.abs(nowMs - createdAtMs) >= TICKET_LIFETIME_SECONDS * 1000;
}
