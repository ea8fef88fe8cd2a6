import { closeSync, constants, fdatasyncSync, openSync, readSync, writeSync } from 'node:fs';
import { checksum } from './checksum.js';
import type { StoredVersion } from './ports.js';

/*
  An earlier copy of a Raft log passes every checksum, but a node that runs on it has forgotten votes and entries that it confirmed.
  So the version of the log's store is repeated in a separate file:

    version u48 | CRC-32C u32

  The file is written after the store's flush and is not flushed itself. It may therefore be behind the store, but never ahead of it.
  A file that is missing, damaged or not writable only turns the check off.
*/
const VERSION_BYTES = 6;

export class VersionFile implements StoredVersion {
  version = 0;
  readonly #bytes = Buffer.alloc(VERSION_BYTES + 4);
  #descriptor: number | null = null;

  constructor(path: string) {
    const bytes = this.#bytes;
    try {
      this.#descriptor = openSync(path, constants.O_RDWR | constants.O_CREAT, 0o600);
      readSync(this.#descriptor, bytes, 0, bytes.length, 0);
    } catch {
      return;
    }
    if (bytes.readUInt32BE(VERSION_BYTES) === checksum(bytes, 0, VERSION_BYTES)) this.version = bytes.readUIntBE(0, VERSION_BYTES);
  }

  write(version: number): void {
    if (this.#descriptor === null) return;
    const bytes = this.#bytes;
    bytes.writeUIntBE(version, 0, VERSION_BYTES);
    bytes.writeUInt32BE(checksum(bytes, 0, VERSION_BYTES), VERSION_BYTES);
    try {
      writeSync(this.#descriptor, bytes, 0, bytes.length, 0);
      // A power cut must not bring back the higher version of a store that was replaced.
      if (version < this.version) fdatasyncSync(this.#descriptor);
      this.version = version;
    } catch {
      // The next write of the store tries again.
    }
  }

  close(): void {
    if (this.#descriptor !== null) closeSync(this.#descriptor);
    this.#descriptor = null;
  }
}
