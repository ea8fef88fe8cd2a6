import { Packr } from 'msgpackr';
import type { NodeId } from '../../../raft/messages.js';
import { WireViolation } from '../../../wire/violation.js';

/*
  The kinds of frames in a packet (hub/packet.ts). The hub's handshake has agreed on their version.

    kind            from, to          incarnation      extra          body
    state           -                 -                -              a ThreadState
    push-batch      shards            of the receiver  -              runs for subscribers, as a batch of links/frames-batch.ts
    append-batch    shards            of the receiver  -              runs for log groups, in the same form
    answer-ranges   shards            of the receiver  -              the ranges of links/answer-ranges.ts
    control, bulk   shards            of the receiver  -              a PeerMessage
    raft            -, lane           -                -              messages of raft/codec
    note            -, lane           -                -              a ReplicaNote
    report          -                 -                -              LaneReports
    query           -, shard          of the receiver  ticket         a question; to a main thread, `to` is 0
    answer          -                 of the asker     ticket         its answer
    pipe            step, 0 or FILLS  the pipe's id    packets        the ticket of an offer; see direct-steps.ts

  The numbers 2 to 4, 21 and 22 are retired.
*/
export const FRAME = {
  state: 1,
  control: 5,
  bulk: 6,
  raft: 7,
  note: 8,
  report: 9,
  query: 10,
  answer: 11,
  pipe: 20,
  pushBatch: 23,
  appendBatch: 24,
  answerRanges: 25,
} as const;

export interface FrameHead {
  thread: number;
  kind: number;
  from: number;
  to: number;
  incarnation: number;
  extra: number;
}

/** A frame that has arrived. It stays valid for as long as it is held. */
export interface Frame extends Readonly<Omit<FrameHead, 'thread'>> {
  readonly node: NodeId;
  /** The thread that sent it. */
  readonly source: number;
  /** The whole packet, and the same memory as words. */
  readonly bytes: Uint8Array;
  readonly words: Int32Array;
  /** The place of the body in `bytes`. It begins at a multiple of 8. */
  readonly at: number;
  readonly end: number;
}

// Answers to operators have maps, sets and typed arrays.
const packr = new Packr({ useRecords: false, moreTypes: true });

/** The result is good until the next call. */
export function packValue(value: unknown): Uint8Array {
  return packr.pack(value);
}

/** Binary values are views of the frame. @throws WireViolation. */
export function unpackValue({ bytes, at, end }: Frame): unknown {
  try {
    return packr.unpack(bytes.subarray(at, end));
  } catch (cause) {
    throw new WireViolation(`a frame cannot be decoded: ${cause instanceof Error ? cause.message : 'unknown cause'}`);
  }
}
