import type { Identity } from '../../../auth/ports.js';
import type { Grants, Records } from '../../../broker/records/ports.js';
import type { QueueEntry } from '../topology/ports.js';

/* A message that moves on later does so with the rights of a stored identity, by the rules of that time. The text is part of the data format. */

const KNOWN_MAX = 4096;

type Stored = Omit<Identity, 'expiresAtMs' | 'queueLimits'>;

export class Principals {
  readonly #records: Records;
  readonly #texts = new WeakMap<Identity, string>();
  readonly #ofQueues = new WeakMap<QueueEntry, Grants | null>();
  readonly #grants = new Map<string, Grants>();

  constructor(records: Records) {
    this.#records = records;
  }

  textOf(identity: Identity): string {
    let text = this.#texts.get(identity);
    if (text === undefined) {
      const { tenant, user, clientId, address, isSuperuser, source, rules, account = { tenant, user } } = identity;
      text = JSON.stringify({ tenant, user, clientId, address, isSuperuser, source, rules, account } satisfies Stored);
      this.#texts.set(identity, text);
    }
    return text;
  }

  /** Each queue keeps its own, because one message may go to more queues than `grantsOf` remembers. */
  grantsOfQueue(queue: QueueEntry): Grants | null {
    let grants = this.#ofQueues.get(queue);
    if (grants === undefined) {
      grants = this.grantsOf(queue.declaredBy);
      this.#ofQueues.set(queue, grants);
    }
    return grants;
  }

  /** @param text undefined for a queue that no client has declared. */
  grantsOf(text: string | undefined): Grants | null {
    if (text === undefined) return null;
    let grants = this.#grants.get(text);
    if (grants === undefined) {
      if (this.#grants.size >= KNOWN_MAX) this.#grants.clear();
      grants = this.#records.grantsOf({ ...(JSON.parse(text) as Stored), expiresAtMs: 0 }); // Only `textOf` writes it.
      this.#grants.set(text, grants);
    }
    return grants;
  }
}
