import type { GroupId, Sequence } from '../../../journal/ports.js';
import { frameLength, topicOfFrame } from '../../../wire/frame/frame.js';
import { expiryOffsetOf, readExpiry } from '../../../wire/frame/frame-expiry.js';
import { encodeSubscriptionIdentifiers } from '../../../wire/frame/properties.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { StoredRun } from '../messages/stored-run.js';
import { isKeptFrom, rightsOf } from '../sessions/rights.js';
import { checkSeat } from './member-seats.js';
import { noteGiven } from './member-windows.js';
import { sharedPlace } from './places.js';
import type { SharedGiven } from './ports.js';
import type { Share } from './shares.js';

/** Frames that wait as one run. */
const RUN_FRAMES_MAX = 256;

/** An owner of queues gives messages to a member of this shard. */
export function onGiven(context: ShardContext, message: SharedGiven): void {
  const known = context.shared.members.get(message.member);
  // It left, or lost its client, while they were on the way.
  if (known === undefined || known.session.slot < 0) {
    forEachPlace(message, (group, sequence) => context.shared.doneLines.released(message.member, group, sequence));
    return;
  }
  const { session, share } = known;
  rightsOf(context, session); // Makes `isGuarded` true to the rules as they are now.
  new GivenRuns(context, session, share, message).take();
  session.drain();
  if (share.hasLeft) return;
  noteGiven(context, session, share, message.groups[0][0]);
  checkSeat(context, session, share);
}

function forEachPlace({ groups, sequences }: SharedGiven, visit: (group: GroupId, sequence: Sequence) => void): void {
  let at = 0;
  for (const [group, count] of groups) for (const end = at + count; at < end; at += 1) visit(group, sequences[at]);
}

/** Frames become runs in the queue of the session: as many together as it gets in the same way. */
class GivenRuns {
  readonly #context: ShardContext;
  readonly #session: Session;
  readonly #share: Share;
  readonly #message: SharedGiven;
  /** A copy that lives as long as a message in it waits. */
  readonly #frames: Uint8Array;
  readonly #sequences: Float64Array;
  readonly #identifiers: Uint8Array | null;

  constructor(context: ShardContext, session: Session, share: Share, message: SharedGiven) {
    const { identifier } = share.options;
    this.#context = context;
    this.#session = session;
    this.#share = share;
    this.#message = message;
    this.#frames = message.frames.slice();
    this.#sequences = new Float64Array(message.sequences);
    this.#identifiers = identifier === 0 ? null : encodeSubscriptionIdentifiers([identifier]);
  }

  take(): void {
    const { groups, sequences } = this.#message;
    const frames = this.#frames;
    let at = 0;
    let offset = 0;
    for (const [group, count] of groups) {
      const end = at + count;
      while (at < end) {
        const first = at;
        const start = offset;
        offset += frameLength(frames, offset);
        at += 1;
        if (this.#isForbidden(start)) {
          this.#context.shared.doneLines.refused(this.#share.member, group, sequences[first]);
          continue;
        }
        const expirySeconds = readExpiry(frames, expiryOffsetOf(frames, start));
        // A QoS 2 message moves with its session, and takes the `expiryOffset` of its run along.
        const framesMax = expirySeconds >= 0 && this.#qosOf(start) === 2 ? 1 : RUN_FRAMES_MAX;
        while (at < end && at - first < framesMax && this.#goesWith(start, expirySeconds, offset)) {
          offset += frameLength(frames, offset);
          at += 1;
        }
        this.#enqueue(group, start, offset, this.#sequences.subarray(first, at));
      }
    }
  }

  #enqueue(group: GroupId, start: number, end: number, sequences: Float64Array): void {
    const { options, index } = this.#share;
    const context = this.#context;
    const frames = this.#frames;
    const bytes = frames.subarray(start, end);
    const expiryOffset = expiryOffsetOf(bytes, 0);
    const expiresAtMs = expiryOffset < 0 ? 0 : context.nowMs + readExpiry(bytes, expiryOffset) * 1000;
    const run: StoredRun = { bytes, count: sequences.length, version: 5, receivedAtMs: context.nowMs, expiresAtMs, expiryOffset };
    const qos = this.#qosOf(start);
    const retain = options.retainAsPublished ? ((frames[start] & 1) as 0 | 1) : 0;
    // Owners give no more than the session said it has room for.
    this.#session
      .openQueue(context.limits)
      .admit({ run, qos, retain, identifiers: this.#identifiers, log: { group: sharedPlace(index, group), sequences } });
    this.#session.updateReady();
  }

  #qosOf(offset: number): 0 | 1 | 2 {
    return Math.min((this.#frames[offset] >> 1) & 3, this.#share.options.qos) as 0 | 1 | 2;
  }

  /** Frames with the same first byte and the same expiry interval are sent alike, whatever their other properties are. */
  #goesWith(first: number, expirySeconds: number, next: number): boolean {
    const frames = this.#frames;
    return frames[first] === frames[next] && readExpiry(frames, expiryOffsetOf(frames, next)) === expirySeconds && !this.#isForbidden(next);
  }

  #isForbidden(offset: number): boolean {
    return this.#session.isGuarded && isKeptFrom(this.#context, this.#session, { topic: topicOfFrame(this.#frames, offset) });
  }
}
