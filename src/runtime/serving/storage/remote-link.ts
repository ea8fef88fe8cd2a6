import type { MessagePort } from 'node:worker_threads';
import { ObjectError, type ObjectPage, type ObjectRange, type RemoteStorage, type StoredObject } from '../../../storage/objects/ports.js';
import type { ProbeResult } from '../../../storage/objects/probe.js';
import { buffersOf, type StorageCall, type StorageResponse } from './orders.js';

/** The storage thread gives up sooner. This limit holds even if that thread is stuck. */
const CALL_MS_MAX = 119_000;
const OPEN_CALLS_MAX = 4096;
/** Until the engine has said otherwise, local copies are kept as long as the most cautious engine needs them. */
const SETTLE_MS_UNKNOWN = 60 * 60_000;

interface OpenCall {
  /** Null once it has been sent. */
  unsent: StorageCall | null;
  timer: NodeJS.Timeout;
  resolve(result: unknown): void;
  reject(error: ObjectError): void;
}

/** A thread's end of its port to the storage thread. Calls that are made while there is no port wait for the next one. */
export class RemoteLink implements RemoteStorage {
  settleMs: number = SETTLE_MS_UNKNOWN;
  mayEvict = false;
  readonly #open = new Map<number, OpenCall>();
  #port: MessagePort | null = null;
  #idLast = 0;
  #isClosed = false;

  /** @param port null if the storage thread has died. Calls that were sent to the earlier port fail. */
  connect(port: MessagePort | null): void {
    this.#port?.close();
    this.#port = port;
    port?.on('message', (response: StorageResponse) => this.#onResponse(response));
    for (const [id, open] of this.#open) {
      if (open.unsent === null) this.#take(id)?.reject(new ObjectError('unavailable', 'the storage thread is restarting'));
      else this.#send(id, open);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const id of this.#open.keys()) this.#take(id)?.reject(stopping());
    this.connect(null);
  }

  upload(name: string, pieces: readonly Uint8Array[]): Promise<StoredObject> {
    return this.#call({ verb: 'upload', name, pieces });
  }

  load({ name, offset, length, checksum, aheadTo }: ObjectRange): Promise<Uint8Array> {
    return this.#call({ verb: 'load', range: { name, offset, length, checksum, aheadTo } });
  }

  verify({ name, bytes, checksum }: StoredObject): Promise<void> {
    return this.#call({ verb: 'verify', object: { name, bytes, checksum } });
  }

  has(name: string): Promise<boolean> {
    return this.#call({ verb: 'has', name });
  }

  read(name: string): Promise<Uint8Array | null> {
    return this.#call({ verb: 'read', name });
  }

  list(folder: string, next: string | null): Promise<ObjectPage> {
    return this.#call({ verb: 'list', folder, next });
  }

  remove(name: string): Promise<void> {
    return this.#call({ verb: 'remove', name });
  }

  probe(): Promise<readonly ProbeResult[]> {
    return this.#call({ verb: 'probe' });
  }

  #call<Result>(call: StorageCall): Promise<Result> {
    if (this.#isClosed) return Promise.reject(stopping());
    if (this.#open.size >= OPEN_CALLS_MAX) return Promise.reject(new ObjectError('unavailable', 'too many requests wait for the store'));
    this.#idLast += 1;
    const id = this.#idLast;
    const timer = setTimeout(() => this.#onTimeout(id), CALL_MS_MAX).unref();
    return new Promise<Result>((resolve, reject) => {
      // Both threads run the same build, so the result has the type that belongs to the verb.
      const open: OpenCall = { unsent: call, timer, resolve: (result) => resolve(result as Result), reject };
      this.#open.set(id, open);
      this.#send(id, open);
    });
  }

  #send(id: number, open: OpenCall): void {
    const call = open.unsent;
    if (this.#port === null || call === null) return;
    open.unsent = null;
    this.#port.postMessage({ id, call }, call.verb === 'upload' ? buffersOf(call.pieces) : []);
  }

  #onResponse(response: StorageResponse): void {
    if (response.kind === 'opened') this.settleMs = response.settleMs;
    else if (response.kind === 'eviction') this.mayEvict = response.mayEvict;
    else if (response.kind === 'extended') this.#extend(response.id);
    else if (response.kind === 'done') this.#take(response.id)?.resolve(response.result);
    else this.#take(response.id)?.reject(new ObjectError(response.fault, response.message));
  }

  #extend(id: number): void {
    const open = this.#open.get(id);
    if (open === undefined) return;
    clearTimeout(open.timer);
    open.timer = setTimeout(() => this.#onTimeout(id), CALL_MS_MAX).unref();
  }

  #onTimeout(id: number): void {
    this.#take(id)?.reject(new ObjectError('timeout', 'the store did not answer within two minutes'));
  }

  #take(id: number): OpenCall | undefined {
    const open = this.#open.get(id);
    this.#open.delete(id);
    clearTimeout(open?.timer);
    return open;
  }
}

function stopping(): ObjectError {
  return new ObjectError('unavailable', 'the node is stopping');
}
