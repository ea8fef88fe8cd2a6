import type { Identity, Rights } from '../../../auth/ports.js';
import type { NamedAction } from '../../../base/access-actions.js';
import type { ShardContext } from '../../topics/context.js';
import { heldTopics } from '../../topics/streams/held-topics.js';
import type { Streams } from '../../topics/streams/ports.js';
import { admitToManage, isManaging, may, overrulesOwner } from '../../topics/streams/rights.js';
import type { Grants } from './ports.js';

const ANSWERS_MAX = 1024;

/** Compiles the rules for one identity whenever they have changed, and remembers its answers about streams. */
export class IdentityGrants implements Grants {
  readonly identity: Identity;
  readonly #context: ShardContext;
  readonly #streams: Streams;
  readonly #answers = new Map<string, boolean>();
  #rights: Rights | null = null;
  #version = 0;

  constructor(context: ShardContext, streams: Streams, identity: Identity) {
    this.#context = context;
    this.#streams = streams;
    this.identity = identity;
  }

  rightsBy(): Rights {
    const book = this.#context.access.rights;
    if (this.#rights === null || this.#version !== book.version) {
      this.#version = book.version;
      this.#rights = book.compile(this.identity);
      this.#answers.clear();
    }
    return this.#rights;
  }

  may(action: NamedAction, name: string): boolean {
    this.rightsBy();
    // Who may manage a stream depends on its creator, and so on more than the rules.
    if (isManaging(action)) return admitToManage(this.#context, this, action, name);
    const stream = this.#streams.find(this.identity.tenant, name);
    if (stream === null) return may(this.#context, this, action, heldTopics(name, []));
    const key = `${action} ${name}`;
    const known = this.#answers.get(key);
    if (known !== undefined) return known;
    const isAllowed = may(this.#context, this, action, stream);
    if (this.#answers.size >= ANSWERS_MAX) this.#answers.clear();
    this.#answers.set(key, isAllowed);
    return isAllowed;
  }

  overrulesOwner(action: NamedAction, name: string): boolean {
    return overrulesOwner(this.#context, this, action, name);
  }

  mayPublish(topic: string, qos: 0 | 1): boolean {
    return this.rightsBy().mayPublish(topic, qos, false);
  }

  mayStore(topic: string): boolean {
    return this.rightsBy().mayStore?.(topic) ?? true;
  }

  maySubscribe(filter: string): boolean {
    return this.rightsBy().maySubscribe(filter, 1) === 'yes';
  }

  mayReceive(topic: string): boolean {
    return this.rightsBy().mayReceive(topic);
  }

  noteRefused(what: 'publish' | 'subscribe' | 'resource', name: string): void {
    const { tenant, clientId, user, address } = this.identity;
    this.#context.access.accessEvents.refused({ what, why: name, tenant, clientId, user, address });
  }
}
