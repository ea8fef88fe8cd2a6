import { checksum } from '../../../src/storage/checksum.js';
import { ObjectError, type ObjectRange, type RemoteStorage, type StoredObject } from '../../../src/storage/objects/ports.js';

/** A remote store in memory, which a test can take away. */
export class MemoryRemote implements RemoteStorage {
  settleMs = 0;
  isAway = false;
  /** An upload stores its object, and then fails. */
  losesAnswers = false;
  nowMs: () => number = () => 0;
  readonly objects: Map<string, { readonly bytes: Buffer; readonly modifiedMs: number }> = new Map();

  async upload(name: string, pieces: readonly Uint8Array[]): Promise<StoredObject> {
    this.#expectThere();
    if (this.objects.has(name)) throw new Error(`the name ${name} was used twice`);
    if (new Set(pieces.map(({ buffer }) => buffer)).size < pieces.length) throw new Error('two pieces share their memory');
    const bytes = Buffer.concat(pieces);
    this.objects.set(name, { bytes, modifiedMs: this.nowMs() });
    if (this.losesAnswers) throw new ObjectError('timeout', 'the store did not answer');
    return { name, bytes: bytes.length, checksum: checksum(bytes, 0, bytes.length) };
  }

  async load(range: ObjectRange): Promise<Uint8Array> {
    const bytes = new Uint8Array(this.#bytesOf(range.name).subarray(range.offset, range.offset + range.length));
    if (checksum(bytes, 0, bytes.length) !== range.checksum) throw new ObjectError('damaged', `${range.name} is damaged`);
    return bytes;
  }

  async verify({ name, bytes, checksum: expected }: StoredObject): Promise<void> {
    if (checksum(this.#bytesOf(name), 0, bytes) !== expected) throw new ObjectError('damaged', `${name} is damaged`);
  }

  async read(name: string): Promise<Uint8Array | null> {
    this.#expectThere();
    return this.objects.get(name)?.bytes ?? null;
  }

  async list(folder: string): ReturnType<RemoteStorage['list']> {
    this.#expectThere();
    const inFolder = [...this.objects].filter(([name]) => name.startsWith(folder));
    return { objects: inFolder.map(([name, { bytes, modifiedMs }]) => ({ name, bytes: bytes.length, modifiedMs })), next: null };
  }

  async remove(name: string): Promise<void> {
    this.#expectThere();
    this.objects.delete(name);
  }

  #bytesOf(name: string): Buffer {
    this.#expectThere();
    const object = this.objects.get(name);
    if (object === undefined) throw new ObjectError('missing', `${name} is missing`);
    return object.bytes;
  }

  #expectThere(): void {
    if (this.isAway) throw new ObjectError('unavailable', 'the store is away');
  }
}
