import type { ConfigurationState, NodeId } from '../../raft/messages.js';
import type { RaftNode } from '../../raft/raft-node.js';
import type { ReplicaHost } from './ports.js';

/** Voters that have lost their leader campaign one after another, so far apart. */
const RANK_MS = 150;
/** A campaign is repeated after this time and up to twice as much. A real vote needs the disk, and a pre-vote does not. */
const PRE_VOTE_MS = 250;
const VOTE_MS = 600;
/** Restarted voters wait 3 s for a silent one (vote-guard.ts), and Raft's own timeout is 12 s. */
const ABSTAIN_MS = 8000;

/**
 * Decides when a copy campaigns. Links tell whether a leader is alive, not Raft's heartbeats: a thread that opens a large lane is busy for a
 * second or two, and must not lose its other leads for that. Raft's own timeout is long, and catches a leader that hangs behind an open link.
 */
export class Elections {
  readonly #host: ReplicaHost;
  readonly #node: RaftNode;
  /** Null while a leader is known. */
  #campaignAtMs: number | null = null;
  #term: number;
  #abstainsUntilMs = 0;

  constructor(host: ReplicaHost, node: RaftNode) {
    this.#host = host;
    this.#node = node;
    this.#term = node.term;
  }

  hasMajority({ voters }: ConfigurationState): boolean {
    return 2 * this.#reachable(voters).length > voters.length;
  }

  /** Leaves the next election to the other voters. */
  abstain(): void {
    this.#abstainsUntilMs = this.#host.clock.monotonicMs() + ABSTAIN_MS;
  }

  /** @param isReluctant the copy would rather see another one lead. */
  maybeCampaign(configuration: ConfigurationState, isReluctant: boolean): void {
    const node = this.#node;
    const { clock, random, self, network } = this.#host;
    const nowMs = clock.monotonicMs();
    const isElectionRunning = node.term !== this.#term;
    this.#term = node.term;
    if (node.leader !== 0) this.#abstainsUntilMs = 0;
    if (nowMs < this.#abstainsUntilMs) return;
    if (node.leader !== 0 || !configuration.voters.includes(self) || !this.hasMajority(configuration) || network.isStopping(self)) {
      this.#campaignAtMs = null;
      return;
    }
    if (isElectionRunning) this.#campaignAtMs = nowMs + VOTE_MS + random.below(VOTE_MS);
    this.#campaignAtMs ??= nowMs + this.#rank(configuration) * RANK_MS + (isReluctant || network.faultOf(self) !== null ? VOTE_MS : 0);
    if (nowMs < this.#campaignAtMs) return;
    this.#campaignAtMs = nowMs + PRE_VOTE_MS + random.below(PRE_VOTE_MS);
    node.campaign();
  }

  /** The planned leader comes first. Without it, lanes begin with different voters, so that the leads of a dead node spread. */
  #rank({ voters }: ConfigurationState): number {
    const { self, lane } = this.#host;
    const reachable = this.#reachable(voters);
    const planned = reachable.indexOf(this.#host.placement().leader);
    const first = planned < 0 ? lane % reachable.length : planned;
    return (reachable.indexOf(self) - first + reachable.length) % reachable.length;
  }

  #reachable(voters: readonly NodeId[]): NodeId[] {
    const { self, network } = this.#host;
    return voters.filter((node) => node === self || network.isReachable(node));
  }
}
