import { lengthOf } from '../../../base/byte-pieces.js';
import { BrokerError } from '../../../base/errors.js';
import type { ObjectPage } from '../../../storage/objects/ports.js';
import { damaged } from './frames.js';
import type { BackupDraft, BackupLocation } from './ports.js';
import type { StoreClient } from './store-client.js';

/*
  In an object store a backup is a folder. Its objects backup-00000001, backup-00000002 and so on, joined, are the file. All but the last
  have the full size. The first is uploaded last, when the others are verified, so a folder without it is a backup that never finished.
*/
const OBJECT_BYTES = 8 * 2 ** 20;

export function storeLocation(client: StoreClient): BackupLocation {
  return {
    read: () => readObjects(client, null),
    exists: async () => (await client.request((store, signal) => store.head(nameOf(1), signal))) !== null,
    readTail: (length) => readTail(client, length),
    create: async () => {
      const { objects } = await client.request((store, signal) => store.list('', null, signal));
      if (objects.length === 0) return new StoreDraft(client);
      throw new BrokerError('RMQ-1043', '(the folder is not empty)', { cure: 'Give each backup in an object store a folder of its own' });
    },
    close: () => client.close(),
  };
}

function nameOf(number: number): string {
  return `backup-${String(number).padStart(8, '0')}`;
}

async function readTail(client: StoreClient, length: number): Promise<Buffer | null> {
  const sizes = new Map<string, number>();
  let next: string | null = null;
  do {
    const after: string | null = next;
    const page: ObjectPage = await client.request((store, signal) => store.list('', after, signal));
    for (const { name, bytes } of page.objects) sizes.set(name, bytes);
    next = page.next;
  } while (next !== null);
  let number = 1;
  while (sizes.get(nameOf(number)) === OBJECT_BYTES) number += 1;
  const pieces: Uint8Array[] = [];
  for (let missing = length; missing > 0; number -= 1) {
    const size = sizes.get(nameOf(number));
    if (size === undefined) return null;
    const taken = Math.min(size, missing);
    if (taken > 0) pieces.unshift(await client.getRange(nameOf(number), { offset: size - taken, length: taken }));
    missing -= taken;
  }
  return Buffer.concat(pieces, length);
}

/** @param first the first object, if it is not uploaded yet. */
async function* readObjects(client: StoreClient, first: Uint8Array | null): AsyncGenerator<Uint8Array> {
  for (let number = 1; ; number += 1) {
    const bytes = number === 1 && first !== null ? first : await client.get(nameOf(number));
    if (bytes === null) throw damaged(`the object ${nameOf(number)} is missing`, 'Check the URL, or use another backup');
    yield bytes;
    if (bytes.length < OBJECT_BYTES) return;
  }
}

class StoreDraft implements BackupDraft {
  readonly #client: StoreClient;
  #first: Uint8Array = new Uint8Array(0);
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #objects = 0;

  constructor(client: StoreClient) {
    this.#client = client;
  }

  async write(pieces: readonly Uint8Array[]): Promise<void> {
    this.#waiting.push(...pieces);
    this.#waitingBytes += lengthOf(pieces);
    if (this.#waitingBytes < OBJECT_BYTES) return;
    let rest = Buffer.concat(this.#waiting);
    for (; rest.length >= OBJECT_BYTES; rest = rest.subarray(OBJECT_BYTES)) await this.#add(rest.subarray(0, OBJECT_BYTES));
    this.#waiting = [rest];
    this.#waitingBytes = rest.length;
  }

  async finish(): Promise<AsyncIterable<Uint8Array>> {
    await this.#add(Buffer.concat(this.#waiting));
    return readObjects(this.#client, this.#first);
  }

  publish(): Promise<void> {
    return this.#client.putAndCompare(nameOf(1), this.#first);
  }

  async discard(): Promise<void> {
    for (let number = 1; number <= this.#objects; number += 1)
      await this.#client.request((store, signal) => store.delete(nameOf(number), signal));
  }

  async #add(bytes: Uint8Array): Promise<void> {
    this.#objects += 1;
    if (this.#objects === 1) this.#first = bytes;
    else await this.#client.put(nameOf(this.#objects), bytes);
  }
}
