import { isTransferVote } from '../../raft/election.js';
import { makeMessage } from '../../raft/make-message.js';
import type { Message, NodeId, Term } from '../../raft/messages.js';
import type { ReplicaHost, ReplicaNetwork } from './ports.js';
import type { ReplicaLog } from './replica-log.js';

type GuardHost = Pick<ReplicaHost, 'self' | 'limits' | 'clock'> & { readonly network: Pick<ReplicaNetwork, 'send'> };
type GuardedLog = Pick<ReplicaLog, 'isEmpty' | 'lastIndex' | 'termAt'>;
type LogEnd = Pick<Message, 'logTerm' | 'index'>;

/**
 * Restricts the vote of a copy from its opening until a leader has confirmed its log. The whole disk may have been rolled back, and then only
 * the other voters have the entries that this copy acknowledged. So it waits to hear where the log of each voter ends, and supports only a
 * candidate that is behind none of them. After `voteWaitMs` it votes as usual, because a silent voter may have failed for good.
 */
export class VoteGuard {
  readonly #host: GuardHost;
  readonly #log: GuardedLog;
  readonly #otherVoters: () => readonly NodeId[];
  /** The log ends that other voters have named in their requests for votes. */
  readonly #ends = new Map<NodeId, LogEnd>();
  #isConfirmed: boolean;
  /** The times of the first and the latest message of the current election. */
  #firstHeardMs = Number.NEGATIVE_INFINITY;
  #lastHeardMs = Number.NEGATIVE_INFINITY;
  #hasWaited = false;

  constructor(host: GuardHost, log: GuardedLog, voters: () => readonly NodeId[]) {
    this.#host = host;
    this.#log = log;
    this.#otherVoters = () => voters().filter((node) => node !== host.self);
    // An empty copy does not vote at all until it is filled.
    this.#isConfirmed = log.isEmpty || host.limits.voteWaitMs === 0;
  }

  get mayCampaign(): boolean {
    return !this.#isActive || this.#supports(this.#ownEnd());
  }

  /** With fewer than three voters, every election needs all of them anyway. */
  get #isActive(): boolean {
    return !this.#isConfirmed && this.#otherVoters().length > 1;
  }

  onElected(): void {
    this.#isConfirmed = true;
  }

  /** Notes what a message says about the logs. @param ownTerm this copy's term. @returns false if the message must be ignored. */
  admits(message: Message, ownTerm: Term): boolean {
    if (this.#isConfirmed) return true;
    const { type, from, term, logTerm, index } = message;
    // A log that has the leader's commit index, in that leader's term, has every entry that was committed before.
    if (type === 'append' || type === 'heartbeat') this.#isConfirmed = term >= ownTerm && this.#log.termAt(message.commit) === term;
    // The target of a hand-over has the leader's whole log.
    const isRequest = type === 'pre-vote' || (type === 'vote' && !isTransferVote(message));
    if (!this.#isActive || !(isRequest || type === 'pre-vote-response')) return true;
    this.#onElectionMessage();
    if (!isRequest) return message.isReject || this.mayCampaign;
    this.#ends.set(from, { logTerm, index });
    return this.#supports(message);
  }

  /** Tells the other voters where this log ends, since they may be waiting too. A pre-vote does that, and changes nothing at its receiver. */
  announce(ownTerm: Term): void {
    if (!this.#isActive) return;
    const { self, network } = this.#host;
    for (const to of this.#otherVoters()) network.send(to, [makeMessage({ type: 'pre-vote', to, ...this.#ownEnd() }, self, ownTerm + 1)]);
  }

  /** Time without any other voter does not count as waiting, because no election was possible. */
  #onElectionMessage(): void {
    const { clock, limits } = this.#host;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#lastHeardMs > limits.voteWaitMs) this.#firstHeardMs = nowMs;
    this.#lastHeardMs = nowMs;
    this.#hasWaited = nowMs - this.#firstHeardMs >= limits.voteWaitMs;
  }

  #supports({ logTerm, index }: LogEnd): boolean {
    const isCovered = (node: NodeId): boolean => {
      const end = this.#ends.get(node);
      return end !== undefined && (logTerm > end.logTerm || (logTerm === end.logTerm && index >= end.index));
    };
    return this.#hasWaited || this.#otherVoters().every(isCovered);
  }

  #ownEnd(): LogEnd {
    const index = this.#log.lastIndex;
    return { logTerm: this.#log.termAt(index) ?? 0, index };
  }
}
