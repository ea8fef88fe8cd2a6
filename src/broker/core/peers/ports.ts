import type { GroupId, GroupLog } from '../../../journal/ports.js';

/** A kind of request to the leader of a log group. Requests and answers are plain data, because they may cross to another thread. */
export interface RequestKind<Request, Answer> {
  /** Unique among all kinds. */
  readonly name: string;
  /**
   * What happens to an unanswered request when the lead ends. The old leader may have committed its effect or not.
   * `ask-again`: the next leader gets it, in the original order. The request must be safe to repeat, and must own its bytes.
   * `unknown`: the caller gets null.
   * `stay-open`: the server deals with lost commits itself, and still answers. The caller gets null only if the leader dies.
   */
  readonly whenLeadEnds: 'ask-again' | 'unknown' | 'stay-open';
  /**
   * The caller gets null when the lane is down (`isDown`), which may be within the call. Without this the request waits for the lane, however
   * long that takes, so its callers must limit how many they ask.
   */
  readonly failsWhenDown?: boolean;
  /** The request brings many bytes. The server may release them to the shard's `buffers`, with all other bytes of the request. */
  readonly isBulk?: boolean;
  /** Never set. It ties the two types to the kind. */
  readonly signature?: (request: Request) => Answer;
}

/** The half of a shard that has connections and sessions. A group learns of a front from its requests, and only compares or stores it. */
export type Front = number;

/** A kind of request from the leader of a group to one front. */
export type FrontKind<Request, Answer> = Pick<RequestKind<Request, Answer>, 'name' | 'isBulk' | 'signature'>;

/** One request at the group's leader. */
export interface Call<Answer> {
  readonly log: GroupLog;
  readonly from: Front;
  /** The log of a further group that the request names (`byLeader`). Undefined if it has another leader. */
  logOf(group: GroupId): GroupLog | undefined;
  /** False once it is answered, its lead has ended, or its caller has died. */
  readonly isOpen: boolean;
  /** Does nothing unless the call is open. */
  answer(answer: Answer): void;
  /** Like `answer`, for an answer that is one long array of bytes. Its pieces are copied within the call, and the caller may release the joined bytes to its `buffers`. */
  answerInPieces(pieces: readonly Extract<Answer, Uint8Array>[]): void;
}

export type PeerRequestMessage =
  | {
      readonly kind: 'request';
      readonly ticket: number;
      readonly name: string;
      readonly group: GroupId;
      readonly body: unknown;
      readonly isBulk?: true;
    }
  | { readonly kind: 'front-request'; readonly ticket: number; readonly name: string; readonly body: unknown; readonly isBulk?: true }
  /** Logged runs of the sender's groups found the link full. */
  | { readonly kind: 'runs-dropped' }
  /** A body of null means that the outcome is unknown. */
  | { readonly kind: 'response'; readonly ticket: number; readonly body: unknown; readonly pieces?: undefined }
  /** The body is these bytes, one piece behind the other. A link delivers them as an ordinary body. */
  | { readonly kind: 'response'; readonly ticket: number; readonly body?: undefined; readonly pieces: readonly Uint8Array[] };

/** Keeps new messages from a lane that was down, until it has learnt what was promised without it (lane-fences.ts). */
export interface Fences {
  /** This shard makes a promise without the group's lane, which is down. Calls `done` when all reachable shards have fenced the lane. */
  raise(group: GroupId, done: () => void): void;
  /** Adds a step that this shard completes before its fences are lifted. The lane is back by then. */
  beforeLifting(step: (done: () => void) => void): void;
}

/** The one way to ask the leader of a log group. Callers name the group, never a shard. */
export interface GroupRequests {
  /** The shards are on the nodes of a cluster, where a leader can be deposed and a link can break while both ends live on. */
  readonly isClustered: boolean;
  /** One group for each leader, for requests that concern all groups of a leader. A split of the lanes replaces the array. */
  readonly leaders: readonly GroupId[];
  /** The one of `leaders` that has the same leader as the group. */
  leaderOf(group: GroupId): GroupId;
  /** The number of splits that this shard has seen. */
  readonly splits: number;
  /** Whether the group's lane has split, or has come from a split, since `splits` had that value. */
  hasSplitSince(group: GroupId, splits: number): boolean;
  /** Whether a request to the group is served within the call. */
  isLedHere(group: GroupId): boolean;
  /** False if a request to the group would certainly be dropped now. Such a request is safe to repeat, whatever its kind. */
  isReachable(group: GroupId): boolean;
  /**
   * Whether the group's lane has had no reachable leader for longer than an election takes. Work that concerns other lanes too must not
   * wait for it. Other nodes may still reach the lane. The state ends just before the hooks of `onNewLeader` are called.
   */
  isDown(group: GroupId): boolean;
  /** Calls back, within a turn, when `isDown` has become true for the groups of a lane. Their requests fail after that. */
  onDown(hook: (groups: readonly GroupId[]) => void): void;
  /** False while the group's lane is down or fenced. New messages for it are refused then. */
  isAvailable(group: GroupId): boolean;
  readonly fences: Fences;
  /** Says how this shard serves a kind of request for the groups that it leads. Once for each kind, before the shard starts. */
  serve<Request, Answer>(kind: RequestKind<Request, Answer>, take: (request: Request, call: Call<Answer>) => void): void;
  /**
   * Requests to one group arrive in order. If this shard leads the group, the request is served within this call, and `done` may be too.
   * @param done gets null only if the request is not repeated.
   * @param mayRepeat decides, in place of the kind's policy, whether the request is sent again when its leader or its link is replaced.
   * @returns a ticket for `forget`.
   */
  ask<Request, Answer>(
    kind: RequestKind<Request, Answer>,
    group: GroupId,
    request: Request,
    done: (answer: NoInfer<Answer> | null) => void,
    mayRepeat?: () => boolean,
  ): number;
  /** Like `ask`, in the same order, but there is no answer. The request is lost if the leader dies first. */
  tell<Request>(kind: RequestKind<Request, unknown>, group: GroupId, request: Request): void;
  /** Lists the requests of one kind that this shard has asked, and that have no answer yet. */
  unanswered<Request>(kind: RequestKind<Request, unknown>): Request[];
  /** The answer is no longer wanted, and the request is not repeated. */
  forget(ticket: number): void;
  /**
   * Calls back when groups have a leader that knows nothing of this front. What `before` sends arrives before the requests that are
   * repeated, and what `after` sends arrives behind them. With `hasKeptMemory` only the link is new, and groups in memory are as they were.
   */
  onNewLeader(hooks: {
    before?(groups: readonly GroupId[], hasKeptMemory: boolean): void;
    after?(groups: readonly GroupId[], hasKeptMemory: boolean): void;
  }): void;
  /** Calls back when a full link has dropped runs that these groups pushed to this front. It may drop more before the next answer comes. */
  onPushesDropped(hook: (groups: readonly GroupId[]) => void): void;
  /**
   * Splits items into batches whose groups have one leader now. A request that names several groups goes to the first of its batch, and
   * the server passes over those that it does not lead.
   */
  byLeader<Item>(items: Iterable<Item>, groupOf: (item: Item) => GroupId): Item[][];
}

/** The way from the leader of a group back to a front. Requests and answers to one front stay in order. */
export interface FrontRequests {
  /** The front of this shard. */
  readonly self: Front;
  /** The fronts that exist now. In a cluster they come and go, and a lane that is not down is one too: it holds offline sessions. */
  readonly fronts: readonly Front[];
  serveFront<Request, Answer>(kind: FrontKind<Request, Answer>, take: (request: Request, answer: (answer: Answer) => void) => void): void;
  /** @param done gets null if the front dies first, or does not exist. Without it no answer is sent. */
  askFront<Request, Answer>(kind: FrontKind<Request, Answer>, front: Front, request: Request, done?: (answer: Answer | null) => void): void;
  /**
   * Calls back when a front has died, or the link to it has broken or begun. If it is still one of `fronts`, it has not been heard yet, and
   * may be a successor or the same front with all its connections.
   */
  onFrontLost(hook: (front: Front) => void): void;
}
