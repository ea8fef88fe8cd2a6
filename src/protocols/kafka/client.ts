import { type Identity, type Rights, type RightsBook, UNLIMITED } from '../../auth/ports.js';
import { DEFAULT_TENANT } from '../../base/tenant-names.js';

/** Whose request it is, on whichever shard it is answered. */
export interface Client {
  /** Null: it has not said who it is. */
  readonly identity: Identity | null;
  readonly tenantName: string;
  readonly address: string;
  /** Tag of the listener that it came by. */
  readonly listener: number;
  /** It is gone, or about to be: no answer is wanted. */
  readonly isClosing: boolean;
  /** False once it has closed its socket. Requests that it sent before may still be served. */
  readonly isOpen: boolean;
  /** What it may do, by the rules as they are now. */
  rightsBy(book: RightsBook): Rights;
  /** Ends its connection. */
  close(): void;
}

export function tenantOf(identity: Identity | null): string {
  return identity?.tenant ?? DEFAULT_TENANT;
}

/** Compiled rights, made anew when the rules or the identity are others. */
export class KnownRights {
  #rights: Rights = UNLIMITED;
  #identity: Identity | null = null;
  #version = -1;

  of(identity: Identity, book: RightsBook): Rights {
    if (this.#identity !== identity || this.#version !== book.version) {
      this.#rights = book.compile(identity);
      this.#identity = identity;
      this.#version = book.version;
    }
    return this.#rights;
  }
}
