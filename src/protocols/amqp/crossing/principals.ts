import type { Identity } from '../../../auth/ports.js';
import { rolesField } from '../../../base/client-roles.js';
import type { Grants, Records } from '../../../broker/streams/records/ports.js';
import { declarersIn, type StoredIdentity } from '../topology/declarers.js';
import type { QueueEntry } from '../topology/ports.js';

/* A message that moves on later does so with the rights of a stored identity, by the rules of that time. The text is part of the data format. */

const KNOWN_MAX = 4096;

export type PrincipalGrants = Pick<Grants, 'may' | 'mayPublish' | 'mayStore' | 'mayReceive'>;

export class Principals {
  readonly #records: Records;
  readonly #texts = new WeakMap<Identity, string>();
  readonly #ofQueues = new WeakMap<QueueEntry, PrincipalGrants | null>();
  readonly #grants = new Map<string, PrincipalGrants>();

  constructor(records: Records) {
    this.#records = records;
  }

  textOf(identity: Identity): string {
    let text = this.#texts.get(identity);
    if (text === undefined) {
      const { tenant, user, clientId, address, isSuperuser, source, rules, account = { tenant, user } } = identity;
      text = JSON.stringify({
        tenant,
        user,
        clientId,
        address,
        isSuperuser,
        source,
        rules,
        account,
        ...rolesField(identity.roles),
      } satisfies StoredIdentity);
      this.#texts.set(identity, text);
    }
    return text;
  }

  /** Each queue keeps its own, because one message may go to more queues than `grantsOf` remembers. */
  grantsOfQueue(queue: QueueEntry): PrincipalGrants | null {
    let grants = this.#ofQueues.get(queue);
    if (grants === undefined) {
      grants = this.grantsOf(queue.declaredBy);
      this.#ofQueues.set(queue, grants);
    }
    return grants;
  }

  /** @param text undefined for a queue that no client has declared. */
  grantsOf(text: string | undefined): PrincipalGrants | null {
    if (text === undefined) return null;
    let grants = this.#grants.get(text);
    if (grants === undefined) {
      if (this.#grants.size >= KNOWN_MAX) this.#grants.clear();
      grants = identitiesIn(text)
        .map((identity): PrincipalGrants => this.#records.grantsOf(identity))
        .reduce(eitherOf);
      this.#grants.set(text, grants);
    }
    return grants;
  }
}

export function identitiesIn(text: string): Identity[] {
  return declarersIn(text).map((stored) => ({ ...stored, expiresAtMs: 0 }));
}

/** A queue may do what any of its declarers may. */
function eitherOf(first: PrincipalGrants, second: PrincipalGrants): PrincipalGrants {
  return {
    may: (action, stream) => first.may(action, stream) || second.may(action, stream),
    mayPublish: (topic, qos) => first.mayPublish(topic, qos) || second.mayPublish(topic, qos),
    mayStore: (topic) => first.mayStore(topic) || second.mayStore(topic),
    mayReceive: (topic) => first.mayReceive(topic) || second.mayReceive(topic),
  };
}
