import { topicOfFrame } from '../../../wire/frame/frame.js';
import type { Receiver } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import type { SharedChoice } from './ports.js';

/** Whether the rules keep a message from a client. */
export type IsKeptFrom = (session: Session, message: { readonly topic: string }) => boolean;

/** What the choice of a member of a shared subscription depends on. One per shard, filled in before each question. */
export class MemberChoice implements SharedChoice<Session> {
  topicHash = 0;
  publisherHash = 0;
  /** Of the message. */
  qos: 0 | 1 | 2 = 0;
  readonly #isKeptFrom: IsKeptFrom;
  /** Null: as in the frame, or none if there is no frame either. */
  #topic: string | null = null;
  #bytes: Uint8Array | null = null;
  #offset = 0;

  constructor(isKeptFrom: IsKeptFrom) {
    this.#isKeptFrom = isKeptFrom;
  }

  /** Of a message whose topic is nowhere but in its frame: the name is made only if somebody's rights depend on it. */
  askForFrame(bytes: Uint8Array, offset: number, topicHash: number, publisherHash: number, qos: 0 | 1 | 2): void {
    this.#topic = null;
    this.#bytes = bytes;
    this.#offset = offset;
    this.topicHash = topicHash;
    this.publisherHash = publisherHash;
    this.qos = qos;
  }

  /** Of no message in particular. */
  askForAny(): void {
    this.#topic = null;
    this.#bytes = null;
    this.qos = 1;
  }

  isFree(member: Receiver<Session>): boolean {
    const { subscriber, qos } = member;
    if (!this.isThere(member)) return false;
    if (this.qos === 0 || qos === 0) return true;
    return subscriber.isReady && (subscriber.outbound === null || subscriber.outbound.room() > 0);
  }

  isThere({ subscriber }: Receiver<Session>): boolean {
    return subscriber.slot >= 0 && !subscriber.isCongested && !this.isForbidden(subscriber);
  }

  loadOf({ subscriber }: Receiver<Session>): number {
    return (subscriber.outbound?.inFlight ?? 0) + (subscriber.queue?.length ?? 0);
  }

  /** Whether the rules keep the message from this member. */
  isForbidden(session: Session): boolean {
    if (this.#topic === null && this.#bytes === null) return false;
    return this.#isKeptFrom(session, this);
  }

  /** Of the message. */
  get topic(): string {
    if (this.#topic === null) this.#topic = this.#bytes === null ? '' : topicOfFrame(this.#bytes, this.#offset);
    return this.#topic;
  }
}
