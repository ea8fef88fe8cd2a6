import type { ConsumerMember } from './consumer-member.js';
import type { TopicPartition } from './topic-partitions.js';

/*
  Who has which partition of a group. None is ever with two members: each goes from one to the next in steps, of which a member takes one with each heartbeat.

    old member   assigned --told to give it up--> revoking --confirmed--> free
    new member                                                            free --told that it has it--> assigned
*/
export class Ownership {
  /** The owner of each partition, and the epoch with which it got the partition. */
  readonly #owners = new Map<TopicPartition, { readonly member: ConsumerMember; readonly epoch: number }>();

  isFree(partition: TopicPartition): boolean {
    return !this.#owners.has(partition);
  }

  /** Whether the member has had the partition without a break since this epoch. */
  hasOwnedSince(member: ConsumerMember, partition: TopicPartition, epoch: number): boolean {
    const owner = this.#owners.get(partition);
    return owner?.member === member && owner.epoch <= epoch;
  }

  /**
   * Brings a member nearer to its target, and to the epoch when it has nothing to give up.
   * @param owned what the client has; null: it does not say. @returns whether it is to have something else than before.
   */
  reconcile(member: ConsumerMember, owned: ReadonlySet<TopicPartition> | null, epoch: number): boolean {
    const { assigned, revoking, target } = member;
    let isOther = false;
    for (const partition of assigned)
      if (!target.has(partition)) {
        assigned.delete(partition);
        revoking.add(partition);
        isOther = true;
      }
    if (owned !== null)
      for (const partition of revoking)
        if (!owned.has(partition)) {
          revoking.delete(partition);
          this.#owners.delete(partition);
        }
    if (revoking.size > 0) return isOther;
    for (const partition of target)
      if (!this.#owners.has(partition)) {
        this.#owners.set(partition, { member, epoch });
        assigned.add(partition);
        isOther = true;
      }
    if (member.epoch !== epoch) {
      member.previousEpoch = member.epoch;
      member.epoch = epoch;
    }
    return isOther;
  }

  /** The member has nothing any more. */
  release(member: ConsumerMember): void {
    for (const some of [member.assigned, member.revoking]) {
      for (const partition of some) this.#owners.delete(partition);
      some.clear();
    }
  }

  /** Restores a stored member. Assignment epochs are not stored, so its partitions count from its stored epoch. */
  restore(member: ConsumerMember): void {
    for (const some of [member.assigned, member.revoking])
      for (const partition of some) this.#owners.set(partition, { member, epoch: member.epoch });
  }
}
