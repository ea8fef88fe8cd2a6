import type { Clock } from '../../base/clock.js';
import type { LogIndex, Message, NodeId } from '../../raft/messages.js';
import type { ReplicaNetwork } from './ports.js';

/** An append without entries is left out if another went to that node within this time. */
const QUIET_MS = 50;

/**
 * Gathers the Raft messages of one turn. The core tells each commit to all followers at once, which would double the messages of a busy lane.
 * Followers serve nobody, so the commit index rides with the next entries or heartbeat instead.
 */
export class MessageOutbox {
  readonly #network: ReplicaNetwork;
  readonly #clock: Clock;
  #waiting = new Map<NodeId, Message[]>();
  /** The last append that went to each node. */
  readonly #appended = new Map<NodeId, { readonly atMs: number; readonly commit: LogIndex }>();
  #changeIndex: LogIndex = 0;

  constructor(network: ReplicaNetwork, clock: Clock) {
    this.#network = network;
    this.#clock = clock;
  }

  /** The next append to the node goes in any case, because it finds out where the node's log ends. */
  expectProbe(node: NodeId): void {
    this.#appended.delete(node);
  }

  /** A change of members or a split is in the log at this index. Followers must hear of its commit at once, because elections depend on it. */
  expectChange(index: LogIndex): void {
    this.#changeIndex = index;
  }

  add(message: Message): void {
    const { to, type, entries, commit } = message;
    if (type === 'append') {
      const nowMs = this.#clock.monotonicMs();
      const last = this.#appended.get(to);
      const tellsChange = last !== undefined && last.commit < this.#changeIndex && commit >= this.#changeIndex;
      if (entries.length === 0 && last !== undefined && nowMs - last.atMs < QUIET_MS && !tellsChange) return;
      this.#appended.set(to, { atMs: nowMs, commit });
    }
    const waiting = this.#waiting.get(to);
    if (waiting === undefined) this.#waiting.set(to, [message]);
    else waiting.push(message);
  }

  flush(): void {
    if (this.#waiting.size === 0) return;
    for (const [to, messages] of this.#waiting) this.#network.send(to, messages);
    // `clear` would keep the entries until a full collection: V8 leaves them in the cleared table, and links each table to the next.
    this.#waiting = new Map();
  }
}
