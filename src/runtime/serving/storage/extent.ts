import { closeSync, openSync, readSync, unlinkSync, writeSync } from 'node:fs';
import type { ObjectError } from '../../../storage/objects/ports.js';

interface Reader {
  readonly position: number;
  readonly target: Uint8Array;
  resolve(isRead: boolean): void;
  reject(error: ObjectError): void;
}

/**
 * A range of an object in one file of the cache. It can be read while it is being filled. The file is used synchronously, because
 * Node's thread pool flushes the journal's commits, which must not wait behind the cache.
 */
export class Extent {
  readonly name: string;
  readonly offset: number;
  readonly end: number;
  /** Positions in the object. Invariant: offset <= filledTo <= end. */
  filledTo: number;
  /** The furthest position that a reader has asked for. */
  readTo: number;
  usedMs = 0;
  state: 'filling' | 'whole' | 'dropped' = 'filling';
  readonly #path: string;
  readonly #readers = new Set<Reader>();
  /** Open only while the extent is being filled. */
  #descriptor: number | null = null;

  constructor(path: string, name: string, offset: number, end: number) {
    this.#path = path;
    this.name = name;
    this.offset = offset;
    this.end = end;
    this.filledTo = offset;
    this.readTo = offset;
  }

  /** Fills `target` as soon as its bytes have come. @returns false if the cache cannot provide them. */
  read(position: number, target: Uint8Array): Promise<boolean> {
    this.readTo = Math.max(this.readTo, position + target.length);
    if (position + target.length <= this.filledTo) return Promise.resolve(this.#copy(position, target));
    if (this.state === 'dropped') return Promise.resolve(false);
    return new Promise((resolve, reject) => this.#readers.add({ position, target, resolve, reject }));
  }

  /** @returns false if the piece could not be written. */
  append(piece: Uint8Array): boolean {
    if (this.state !== 'filling' || this.filledTo + piece.length > this.end) return false;
    try {
      this.#descriptor ??= openSync(this.#path, 'w+', 0o600);
      if (writeSync(this.#descriptor, piece, 0, piece.length, this.filledTo - this.offset) < piece.length) return false;
    } catch {
      return false;
    }
    this.filledTo += piece.length;
    for (const reader of this.#readers) {
      if (reader.position + reader.target.length > this.filledTo) continue;
      this.#readers.delete(reader);
      reader.resolve(this.#copy(reader.position, reader.target));
    }
    if (this.filledTo === this.end) this.#become('whole');
    return true;
  }

  /** Deletes the file. @param error is passed to the readers that wait; with null they are told to ask the store themselves. */
  drop(error: ObjectError | null): void {
    this.#become('dropped');
    for (const reader of this.#readers) {
      if (error === null) reader.resolve(false);
      else reader.reject(error);
    }
    this.#readers.clear();
    try {
      unlinkSync(this.#path);
    } catch {
      // The file was never made, or the next start removes it.
    }
  }

  #become(state: 'whole' | 'dropped'): void {
    const descriptor = this.#descriptor;
    this.state = state;
    this.#descriptor = null;
    try {
      if (descriptor !== null) closeSync(descriptor);
    } catch {
      // The checksum of each range finds a write that was lost.
    }
  }

  #copy(position: number, target: Uint8Array): boolean {
    try {
      const descriptor = this.#descriptor ?? openSync(this.#path, 'r');
      try {
        return readSync(descriptor, target, 0, target.length, position - this.offset) === target.length;
      } finally {
        if (descriptor !== this.#descriptor) closeSync(descriptor);
      }
    } catch {
      return false;
    }
  }
}
