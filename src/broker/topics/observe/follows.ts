import type { ArrivalClock } from '../../../base/arrival-clock.js';
import type { Session } from '../clients/session.js';
import type { RunView } from '../messages/run-view.js';
import { type FollowedMessage, packetIdAt } from './followed-message.js';

/** Messages that are followed at a time. */
export const FOLLOWS_MAX = 8;

/**
 * What is followed on this shard now. It is there while something is: else `Observers.follows` is null, and deliveries cost one comparison more for a run.
 */
export class Follows {
  readonly messages: FollowedMessage[] = [];
  readonly #clock: ArrivalClock;

  constructor(clock: ArrivalClock) {
    this.#clock = clock;
  }

  /** The run goes to all of them that are there, with QoS 0. @param except connection that it does not go to. */
  onSentToAll(sessions: readonly Session[], run: RunView, except: number): void {
    for (const message of this.messages) {
      if (message.indexIn(run.bytes, run.offset, run.count, run.version) < 0) continue;
      const nowUs = this.#clock.next();
      // Those that are congested are passed over.
      for (const session of sessions)
        if (session.slot >= 0 && session.slot !== except && !session.isCongested) message.noteSent(session, 0, nowUs);
    }
  }

  /** Frames go to one client. @param firstId 0: with QoS 0. */
  onSent(session: Session, bytes: Uint8Array, offset: number, count: number, version: 4 | 5, firstId: number): void {
    for (const message of this.messages) {
      const index = message.indexIn(bytes, offset, count, version);
      if (index >= 0) message.noteSent(session, packetIdAt(firstId, index), this.#clock.next());
    }
  }

  onAcknowledged(session: Session, firstPacketId: number, count: number): void {
    for (const message of this.messages) message.noteAcknowledged(session, firstPacketId, count, this.#clock.next());
  }
}
