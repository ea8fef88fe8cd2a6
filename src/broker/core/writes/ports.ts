import type { GroupId, GroupLog } from '../../../journal/ports.js';

/** A kind of write from a front to a log group. Bodies and outcomes are plain data, and outcomes are stored. */
export interface WriteKind<Body, Outcome> {
  /** The name of its request, which is unique among all kinds of request. */
  readonly name: string;
  /** Whether the leader may spread the writes over several turns. Later requests of other kinds can then overtake them. */
  readonly isPaced: boolean;
  /** A write fails on a full disk instead of waiting. This is for protocols that cannot block their clients. */
  readonly failsWhenFull?: boolean;
  /** Returns bytes of the body that are from the shard's pool. They are released when the write has ended. */
  pooledBytesOf?(body: Body): Uint8Array;
  /** Runs on the leader while its journal is writable. The bytes of the body are valid during the call. */
  apply(body: Body, write: ArrivedWrite<Outcome>): void;
}

/** One write on the leader of its log group. It must end with `finish` or `postpone`. */
export interface ArrivedWrite<Outcome> {
  readonly log: GroupLog;
  /** The `values` of `Writer.add`. They are valid during `apply`, and the writes of one request get the same view for the same value. */
  readonly values: readonly Uint8Array[];
  /**
   * Records the write in the open entry, which must also get its effect.
   * @returns false if it must not take effect now. It is then postponed, and later calls do nothing.
   */
  claim(): boolean;
  /** Sets an outcome other than `stored`, in the turn of `claim`. A repetition gets the same one. */
  setOutcome(outcome: Outcome): void;
  /** Answers after the commit of this turn. A write that was not claimed has failed. */
  finish(): void;
  /** Answers at once, because the caller knows that the entry of the claim is committed. A repetition does not get this outcome. */
  finishCommitted(outcome?: Outcome): void;
  /** Answers `failed` at once. */
  fail(): void;
  /** The front keeps the write, and sends it again later. */
  postpone(): void;
}

/** `failed`: the write is not repeated any more, and may or may not have taken effect. */
export type WriteResult<Outcome> = Outcome | 'stored' | 'failed';

/** Sends the writes of one kind. Callers limit the bytes of their unanswered writes. */
export interface Writer<Body, Outcome> {
  /** Whether a leader has postponed writes, which may then wait for long. */
  readonly isStalled: boolean;
  /**
   * Adds a write, which must own its bytes. `done` may be called within this call.
   * @param line writes with the same log group and line take effect in their order.
   * @param bytes the approximate size of the body.
   * @param values large values that other writes have too. A request carries each view once. They must not change before `done`, nor
   * after it if the write has failed. They need the feature `shared-write-values`.
   */
  add(
    group: GroupId,
    line: string,
    body: Body,
    bytes: number,
    done: (result: WriteResult<Outcome>) => void,
    values?: readonly Uint8Array[],
  ): void;
  /** Sends the added writes, with one request for each leader. The end of the turn does so too. */
  flush(): void;
}

/** Writes that take effect once and in order, across a change of leader, a lost commit and a full disk. See ../README.md. */
export interface Writes {
  /** Call it once for each kind on every shard, before the shard starts. */
  open<Body, Outcome = never>(kind: WriteKind<Body, Outcome>): Writer<Body, Outcome>;
}
