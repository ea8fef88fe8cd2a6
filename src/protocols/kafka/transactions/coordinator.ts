import { assert } from '../../../base/assert.js';
import { sessionKey } from '../../../base/tenant-names.js';
import { homeOf } from '../../../broker/core/leadership/ports.js';
import type { CoordinatedTransaction } from '../../../broker/topics/groups/ports.js';
import type { GroupId } from '../../../journal/ports.js';
import type { KafkaContext } from '../route.js';
import type { Transaction } from './transaction.js';
import { TransactionalIds } from './transactional-ids.js';

/** The limit of one shard. */
const IDS_MAX = 100_000;

/** Finds the coordinator of a transactional id among those of the log groups that this shard leads. */
export class TransactionCoordinator {
  readonly #kafka: KafkaContext;
  readonly #homes: ReadonlyMap<GroupId, TransactionalIds>;

  constructor(kafka: KafkaContext) {
    const { leadership } = kafka.broker;
    this.#kafka = kafka;
    const hasRoom = (): boolean => [...this.#homes.values()].reduce((sum, { size }) => sum + size, 0) < IDS_MAX;
    this.#homes = leadership.add((log) => new TransactionalIds(kafka, log, hasRoom), 'on-disk');
  }

  /** The result must not be kept, because it ends with the lead of its group. */
  homeOf(tenant: string, id: string): TransactionalIds {
    const home = this.#homes.get(homeOf(this.#kafka.broker.journal, sessionKey(tenant, id)));
    assert(home !== undefined, 'an id is asked about where it is');
    return home;
  }

  find(tenant: string, id: string): Transaction | null {
    return this.homeOf(tenant, id).find(sessionKey(tenant, id));
  }

  /** The transactional ids of a tenant. */
  idsOf(tenant: string): string[] {
    return [...this.#homes.values()].flatMap((home) => home.idsOf(tenant));
  }

  /** Lists the transactions that have not ended, for operators. */
  *open(): Iterable<CoordinatedTransaction> {
    for (const home of this.#homes.values()) yield* home.open();
  }

  forgetTenants(isGone: (tenant: string) => boolean): void {
    for (const home of this.#homes.values()) home.forgetTenants(isGone);
  }

  forgetPredecessors(): void {
    for (const home of this.#homes.values()) home.forgetPredecessors();
  }

  onTick(nowMs: number): void {
    for (const home of this.#homes.values()) home.onTick(nowMs);
  }
}
