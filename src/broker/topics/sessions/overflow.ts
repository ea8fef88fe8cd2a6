import type { GroupId, Sequence } from '../../../journal/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { frameLength, topicHashOf } from '../../../wire/frame/frame.js';
import type { Overflow, Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { FETCH_DELIVERED, type Pulled } from '../cursors/requests.js';
import { ACTIVE_MS } from '../limits.js';
import { describeRun } from '../messages/run-view.js';
import type { Delivery, LogPlaces } from '../messages/stored-run.js';
import { dropFor } from '../observe/drop-for.js';
import { OverflowPage, PAGE_BYTES, PAGE_MESSAGES } from './overflow-page.js';
import { mayReceiveFrame } from './rights.js';

/** The memory of one position, as the backlog budget counts it. */
const POSITION_BYTES = 32;
/** A session may have this many positions for each message that the limits of an active reader allow. */
const POSITIONS_PER_QUEUED = 10;

/**
 * The messages that do not fit into the queue of a clean session whose client is still reading. Only their positions are kept, in the
 * order of delivery, and the messages are read from the log when the queue has room again.
 */
class LogOverflow implements Overflow {
  length = 0;
  readonly #context: ShardContext;
  readonly #session: Session;
  readonly #pages: OverflowPage[] = [];
  #isReading = false;

  constructor(context: ShardContext, session: Session) {
    this.#context = context;
    this.#session = session;
  }

  /** Notes the messages of a run from number `first` on. */
  add({ run, qos, retain, identifiers, copies }: Delivery, { group, sequences }: LogPlaces, first: number): void {
    const last = this.#pages.at(-1)?.forms.at(-1);
    const isSame = last?.qos === qos && last.retain === retain && last.identifiers === identifiers && last.copies === copies;
    const form = isSame ? last : { qos, retain, identifiers, copies };
    const topicHash = topicHashOf(run.bytes, 0);
    for (let at = first; at < run.count; at += 1) {
      this.#openPage().add(group, sequences[at], topicHash, form, run.bytes.length / run.count);
    }
    this.#count(run.count - first);
  }

  refill(): void {
    const { queue } = this.#session;
    if (this.#isReading || (queue !== null && (queue.length >= PAGE_MESSAGES || queue.bytes >= PAGE_BYTES))) return;
    const page = this.#pages.shift();
    if (page === undefined) return;
    this.#isReading = true;
    const { peers } = this.#context;
    const groups = Map.groupBy(page.forms.keys(), (at) => page.groupAt(at));
    const found = new Map<GroupId, Map<Sequence, Uint8Array>>();
    let expired = 0;
    for (const [group, places] of groups) {
      const hashes = new Map(places.map((at) => [page.sequenceAt(at), page.topicHashAt(at)]));
      const sequences = [...hashes.keys()].sort((left, right) => left - right);
      const onAnswer = (answer: Pulled | null): void => {
        found.set(group, answer === null || page.hasRestarted(group) ? new Map() : framesOf(answer));
        expired += answer?.expired ?? 0;
        // A leader on this shard answers within the call, in the middle of another delivery.
        if (found.size === groups.size) this.#context.later(() => this.#onPage(page, found, expired));
      };
      const topicHashes = sequences.map((sequence) => hashes.get(sequence) ?? 0);
      peers.ask(FETCH_DELIVERED, group, { sequences, topicHashes }, onAnswer);
    }
  }

  end(): void {
    this.#context.counts[DROP.sessionEnded] += this.length;
    this.#count(-this.length);
    this.#session.overflow = null;
  }

  #onPage(page: OverflowPage, found: ReadonlyMap<GroupId, ReadonlyMap<Sequence, Uint8Array>>, expired: number): void {
    const context = this.#context;
    const session = this.#session;
    if (session.overflow !== this) return;
    let missing = 0;
    for (const [at, form] of page.forms.entries()) {
      const frame = found.get(page.groupAt(at))?.get(page.sequenceAt(at));
      // Retention may have removed the record.
      if (frame === undefined || (topicHashOf(frame, 0) | 0) !== page.topicHashAt(at)) missing += 1;
      else if (mayReceiveFrame(context, session, frame, 0))
        session.openQueue(context.limits).admit({ run: describeRun(frame, 1, 5, context.nowMs), ...form, log: null });
    }
    dropFor(context, session, DROP.expired, expired);
    dropFor(context, session, DROP.retention, missing - expired);
    this.#isReading = false;
    this.#count(-page.forms.length);
    if (this.length === 0) this.end();
    session.drain();
  }

  #openPage(): OverflowPage {
    const { lastPushGap } = this.#context;
    const last = this.#pages.at(-1);
    if (last !== undefined && !last.isFull && last.gap === lastPushGap) return last;
    const page = new OverflowPage(lastPushGap);
    this.#pages.push(page);
    return page;
  }

  #count(messages: number): void {
    this.length += messages;
    this.#context.overload.backlogs.usedBytes += messages * POSITION_BYTES;
  }
}

/** Leaves the messages of a delivery from number `first` on to the log. @returns false if they have to be dropped instead. */
export function maybeOverflow(context: ShardContext, session: Session, delivery: Delivery, first: number): boolean {
  const { log, qos } = delivery;
  // A burst may fill the queue before the first acknowledgement can arrive. A limit that an operator has set applies until then.
  const mayBeReading = session.acknowledged > 0 || context.limits.activeMessagesMax === Number.POSITIVE_INFINITY;
  const isReading = session.slot >= 0 && mayBeReading && context.nowMs - session.silentSinceMs < ACTIVE_MS;
  if (!isReading || qos === 0 || log === null) return false;
  const overflow = session.overflow instanceof LogOverflow ? session.overflow : new LogOverflow(context, session);
  if (overflow.length >= context.limits.activeMessagesMax * POSITIONS_PER_QUEUED) return false;
  session.overflow = overflow;
  overflow.add(delivery, log, first);
  return true;
}

/** Copies the frames of an answer, whose memory is used again. */
function framesOf({ frames, sequences }: Pulled): Map<Sequence, Uint8Array> {
  const copy = new Uint8Array(frames);
  const found = new Map<Sequence, Uint8Array>();
  let offset = 0;
  for (const sequence of new Float64Array(new Uint8Array(sequences).buffer)) {
    const length = frameLength(copy, offset);
    found.set(sequence, copy.subarray(offset, offset + length));
    offset += length;
  }
  return found;
}
