import type { Front } from '../../../broker/core/peers/ports.js';
import type { OwnerId } from './ports.js';
import { INCARNATION, type TopologyHost } from './requests.js';

/* An owner's id is `front.incarnation.number`. The incarnation is random, and tells a front from its successor. */

/** The exclusive queues of a front without a link are deleted after this time. */
const ABSENT_MS_MAX = 10_000;
/**
 * After this time another connection can take such a queue's name. A link that was only reset is open again sooner, and a front that is cut
 * off from its cluster has closed its connections (runtime/cluster/member/availability.ts). MQTT sessions wait as long.
 */
const CONTESTED_MS_MAX = 2000;

export function ownerId(front: Front, incarnation: string, number: number): OwnerId {
  return `${front}.${incarnation}.${number}`;
}

export function frontOfOwner(owner: OwnerId): Front {
  return Number.parseInt(owner, 10);
}

/** Finds the connections that have ended with their fronts, and so will never release their exclusive queues. */
export class OwnerWatch {
  readonly #host: TopologyHost;
  readonly #owners: ReadonlyMap<OwnerId, unknown>;
  readonly #onDead: (owners: readonly OwnerId[]) => void;
  /** The fronts that have owners but no link, and since when. */
  readonly #absent = new Map<Front, number>();

  constructor(host: TopologyHost, owners: ReadonlyMap<OwnerId, unknown>, onDead: (owners: readonly OwnerId[]) => void) {
    this.#host = host;
    this.#owners = owners;
    this.#onDead = onDead;
  }

  checkAll(): void {
    for (const front of new Set(Array.from(this.#owners.keys(), frontOfOwner))) this.check(front);
  }

  /** The front's link has ended or begun. */
  check(front: Front): void {
    const { peers, clock } = this.#host;
    const owners = this.#ownersOn(front);
    if (owners.length > 0 && !peers.fronts.includes(front)) {
      this.#absent.set(front, this.#absent.get(front) ?? clock.monotonicMs());
      return;
    }
    this.#absent.delete(front);
    if (owners.length === 0) return;
    peers.askFront(INCARNATION, front, null, (incarnation) => {
      // Without an answer the link has ended again, which causes another check.
      if (incarnation !== null) this.#onDead(owners.filter((owner) => !owner.startsWith(`${front}.${incarnation}.`)));
    });
  }

  /** Whether the owner's front has been absent for so long that another connection may replace the owner's queue. */
  isReplaceable(owner: OwnerId): boolean {
    const { peers, clock } = this.#host;
    const front = frontOfOwner(owner);
    const sinceMs = this.#absent.get(front);
    return sinceMs !== undefined && clock.monotonicMs() - sinceMs >= CONTESTED_MS_MAX && !peers.fronts.includes(front);
  }

  onTick(): void {
    for (const [front, sinceMs] of this.#absent) {
      if (this.#host.clock.monotonicMs() - sinceMs < ABSENT_MS_MAX) continue;
      this.#absent.delete(front);
      this.#onDead(this.#ownersOn(front));
    }
  }

  #ownersOn(front: Front): OwnerId[] {
    const prefix = `${front}.`;
    return [...this.#owners.keys()].filter((owner) => owner.startsWith(prefix));
  }
}
