import { FaultyProxy, type ProxiedRequest } from '../../storage/objects/faulty-proxy.js';

/** The moments at which a request for an object of records can be held. The GET is the one that verifies an upload. */
export type Moment = 'before PUT' | 'after PUT' | 'after GET' | 'before DELETE' | 'after DELETE';

interface Held {
  /** The log group that the object belongs to. */
  readonly group: number;
  readonly release: (verdict: 'pass' | 'drop') => void;
}

const OBJECT_PATH = /\/(parts\/(\d+)-[^/]+\/)[^/]+$/;

/** The proxy between one node and the store. It holds one request at each wanted moment, so that the node can be killed exactly there. */
export class StoreGate {
  /** The folders in which the node has tried to store an object. */
  readonly folders: Set<string> = new Set();
  readonly proxy: FaultyProxy;
  readonly #held = new Map<string, Held>();
  #wanted: readonly string[] = [];

  private constructor(proxy: FaultyProxy) {
    this.proxy = proxy;
    proxy.before = (request) => this.#onRequest('before', request);
    proxy.after = (request) => this.#onRequest('after', request);
  }

  static async start(target: string): Promise<StoreGate> {
    return new StoreGate(await FaultyProxy.start(target));
  }

  /** The log groups of the held requests; null until there is a request for each wanted moment. */
  get heldGroups(): number[] | null {
    return this.#held.size < this.#wanted.length ? null : Array.from(this.#held.values(), ({ group }) => group);
  }

  hold(moments: readonly Moment[]): void {
    this.#wanted = moments;
  }

  /** Holds nothing any more. @param verdict `drop` ends the connections of the held requests. */
  open(verdict: 'pass' | 'drop'): void {
    for (const { release } of this.#held.values()) release(verdict);
    this.#held.clear();
    this.#wanted = [];
  }

  #onRequest(when: 'before' | 'after', { method, path, range }: ProxiedRequest): Promise<unknown> | null {
    const match = OBJECT_PATH.exec(path);
    if (match === null || range !== null) return null;
    const moment = `${when} ${method}`;
    this.folders.add(match[1]);
    if (!this.#wanted.includes(moment) || this.#held.has(moment)) return null;
    return new Promise((release) => this.#held.set(moment, { group: Number(match[2]), release }));
  }
}
