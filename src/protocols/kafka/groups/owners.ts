import { pack, unpack } from 'msgpackr';
import { ANONYMOUS } from '../../../auth/ports.js';
import { isKeptFromUser } from '../../../base/ownership.js';
import { splitSessionKey } from '../../../base/tenant-names.js';
import type { ShardContext } from '../../../broker/topics/context.js';
import type { NameUse } from '../../../broker/topics/groups/ports.js';
import type { StateTable } from '../../../journal/ports.js';

/*
  Where no rule decides, a consumer group or a transactional id belongs to its first user. Otherwise any password could move the offsets of
  another application, or abort its transactions. The home has a row for each name (format 22), which counts only while the name exists:

    session key of the name   [user, is a user of the catalogue] as msgpack
*/
type Row = readonly [owner: string, isOwnerStored: boolean];
type Context = Pick<ShardContext, 'access' | 'features' | 'later' | 'observers'>;

/** The owners of the consumer groups, or of the transactional ids, of one home. */
export class NameOwners {
  readonly #context: Context;
  readonly #table: StateTable;
  readonly #exists: (key: string) => boolean;
  #hasEnded = false;

  constructor(context: Context, table: StateTable, exists: (key: string) => boolean) {
    this.#context = context;
    this.#table = table;
    this.#exists = exists;
  }

  end(): void {
    this.#hasEnded = true;
  }

  /** Whether the user may go on. If it becomes the owner, that is stored in the entry of what the caller does next. */
  admit(key: string, { user, isStoredUser, action, intent, overrulesOwner }: NameUse): boolean {
    const context = this.#context;
    const exists = this.#exists(key);
    const stored = this.#table.get(key);
    if (exists && stored !== undefined) {
      const [owner, isOwnerStored] = unpack(stored) as Row;
      if (owner === user) return true;
      const { tenant, clientId: name } = splitSessionKey(key);
      if (isKeptFromUser(context.access.authenticator, tenant, { owner, isOwnerStored }, user)) {
        const sentence = `a group or transactional id belongs to another user; sharing it needs a rule for ${action}`;
        if (!overrulesOwner) context.observers.ruleAdvice.info('access.rule-needed', sentence, { tenant, user, id: name, owner });
        return overrulesOwner;
      }
    }
    // An administrator who prepares the offsets or the settings of an application must not lock it out.
    const isClaimed = intent === 'joins' || (intent === 'uses' && !overrulesOwner);
    if (!isClaimed || user === ANONYMOUS || !context.features.has('name-owners')) {
      if (stored !== undefined) this.#table.delete(key);
      return true;
    }
    this.#table.put(key, pack([user, isStoredUser] satisfies Row));
    if (!exists) context.later(() => this.#maybeForget(key)); // The request may fail.
    return true;
  }

  /** Deletes the rows of the names that have gone. */
  sweep(): void {
    for (const [key] of [...this.#table.entries()]) this.#maybeForget(key);
  }

  #maybeForget(key: string): void {
    if (!this.#hasEnded && !this.#exists(key)) this.#table.delete(key);
  }
}
