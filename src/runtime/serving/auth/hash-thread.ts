import { verifyPassword } from '../../../auth/passwords/verify.js';
import { areEqual, type StoredPassword } from '../../../base/stored-password.js';
import { loadNative, type NativeBinding } from '../../../native/binding.js';

/** One password that a thread of the pool verifies. */
export interface HashTask {
  readonly stored: StoredPassword;
  readonly password: Uint8Array;
}

/** The shortest that there is. */
const SLICE_NS = 100_000;
/** Version 1.3, which nearly all hashes have. */
const PHC = /^\$argon2(id|i|d)\$v=19\$m=(\d+),t=(\d+),p=(\d+)\$([A-Za-z0-9+/]+)\$([A-Za-z0-9+/]+)$/;
const TYPES: Readonly<Record<string, number>> = { d: 0, i: 1, id: 2 };
const SALT_BYTES_MIN = 8;
const HASH_BYTES_MAX = 1024;
const ALIGNMENT = 64;
/** A hash that needs more gets it for itself alone. */
const KEPT_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Verifies on its own thread. Argon2 is that of the addon where there is one: it works in the same memory each time. To ask the kernel for 19 MiB and give them back, for each
 * password, costs as much as a fifth of the hash, and holds up the other threads of the process, which have the same page tables.
 */
export class Hasher {
  readonly #native: NativeBinding | null;
  #memory = new Uint8Array(0);

  constructor() {
    const native = loadNative();
    this.#native = 'unavailable' in native ? null : native;
  }

  /**
   * Called when the thread begins. Its niceness says how much it gets of a busy machine, not how soon it makes room: without this, whoever wakes up to serve a
   * client waits for the rest of a slice, up to some milliseconds.
   */
  makeRoomSoon(): void {
    this.#native?.setThreadSlice(SLICE_NS);
  }

  verify({ stored, password }: HashTask): boolean {
    const isRight = stored.kind === 'argon2' ? this.#verifyArgon2(stored.phc, password) : null;
    return isRight ?? verifyPassword(stored, password);
  }

  /** null: it is for the library to say. */
  #verifyArgon2(phc: string, password: Uint8Array): boolean | null {
    const parts = PHC.exec(phc);
    if (parts === null || this.#native === null) return null;
    const [memoryKib, passes, lanes] = parts.slice(2, 5).map(Number);
    const [salt, hash] = parts.slice(5).map((part) => Buffer.from(part, 'base64'));
    const isUsual = passes > 0 && lanes > 0 && memoryKib >= 8 * lanes && salt.length >= SALT_BYTES_MIN && hash.length >= 4;
    if (!isUsual || hash.length > HASH_BYTES_MAX) return null;
    const made = new Uint8Array(hash.length);
    const costs = Uint32Array.of(TYPES[parts[1]], memoryKib, passes, lanes);
    this.#native.argon2(this.#memoryOf(memoryKib * 1024 + ALIGNMENT), costs, password, salt, made, false);
    return areEqual(made, hash);
  }

  #memoryOf(bytes: number): Uint8Array {
    if (this.#memory.length >= bytes) return this.#memory;
    const memory = new Uint8Array(bytes);
    if (bytes <= KEPT_BYTES_MAX) this.#memory = memory;
    return memory;
  }
}
