import type { GroupId, Sequence } from '../../../journal/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { frameLength, topicHashOf } from '../../../wire/frame/frame.js';
import type { Overflow, Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { FETCH_RECORDS, type Pulled } from '../cursors/requests.js';
import { describeRun } from '../messages/run-view.js';
import type { Delivery, LogPlaces } from '../messages/stored-run.js';
import { dropFor } from '../observe/drop-for.js';
import { mayReceiveFrame } from './rights.js';

/** A client counts as reading if it has acknowledged a message within this time. */
const READING_MS = 5000;
/** The limits of one page, which is read with one request to each log group. */
const PAGE_MESSAGES = 512;
const PAGE_BYTES = 512 * 1024;
/** The memory of one position, as the backlog budget counts it. */
const POSITION_BYTES = 64;
/** A session may have this many positions for each message that its queue takes. */
const POSITIONS_PER_QUEUED = 10;

/** Consecutive messages for one session, in columns. */
interface Page {
  readonly groups: GroupId[];
  readonly sequences: Sequence[];
  readonly topicHashes: number[];
  readonly forms: Form[];
  bytes: number;
}

type Form = Pick<Delivery, 'qos' | 'retain' | 'identifiers'>;

/**
 * The messages that do not fit into the queue of a clean session whose client is still reading. Only their positions are kept, in the
 * order of delivery, and the messages are read from the log when the queue has room again.
 */
class LogOverflow implements Overflow {
  length = 0;
  readonly #context: ShardContext;
  readonly #session: Session;
  readonly #pages: Page[] = [];
  #isReading = false;

  constructor(context: ShardContext, session: Session) {
    this.#context = context;
    this.#session = session;
  }

  /** Notes the messages of a run from number `first` on. */
  add({ run, qos, retain, identifiers }: Delivery, { group, sequences }: LogPlaces, first: number): void {
    const last = this.#pages.at(-1)?.forms.at(-1);
    const form = last?.qos === qos && last.retain === retain && last.identifiers === identifiers ? last : { qos, retain, identifiers };
    const topicHash = topicHashOf(run.bytes, 0);
    for (let at = first; at < run.count; at += 1) {
      const page = this.#openPage();
      page.groups.push(group);
      page.sequences.push(sequences[at]);
      page.topicHashes.push(topicHash);
      page.forms.push(form);
      page.bytes += run.bytes.length / run.count;
    }
    this.#count(run.count - first);
  }

  refill(): void {
    const { queue } = this.#session;
    if (this.#isReading || (queue !== null && (queue.length >= PAGE_MESSAGES || queue.bytes >= PAGE_BYTES))) return;
    const page = this.#pages.shift();
    if (page === undefined) return;
    this.#isReading = true;
    const groups = new Set(page.groups);
    const found = new Map<GroupId, Map<Sequence, Uint8Array>>();
    let expired = 0;
    for (const group of groups) {
      const sequences = page.sequences.filter((_, at) => page.groups[at] === group).sort((left, right) => left - right);
      this.#context.peers.ask(FETCH_RECORDS, group, [...new Set(sequences)], (answer) => {
        found.set(group, answer === null ? new Map() : framesOf(answer));
        expired += answer?.expired ?? 0;
        // A leader on this shard answers within the call, in the middle of another delivery.
        if (found.size === groups.size) this.#context.later(() => this.#onPage(page, found, expired));
      });
    }
  }

  end(): void {
    this.#count(-this.length);
    this.#session.overflow = null;
  }

  #onPage(page: Page, found: ReadonlyMap<GroupId, ReadonlyMap<Sequence, Uint8Array>>, expired: number): void {
    const context = this.#context;
    const session = this.#session;
    if (session.overflow !== this) return;
    let missing = 0;
    for (const [at, form] of page.forms.entries()) {
      const frame = found.get(page.groups[at])?.get(page.sequences[at]);
      // Retention may have removed the record. That of a Kafka producer may not name the topic under which it was delivered.
      if (frame === undefined || topicHashOf(frame, 0) !== page.topicHashes[at]) missing += 1;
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

  #openPage(): Page {
    const last = this.#pages.at(-1);
    if (last !== undefined && last.forms.length < PAGE_MESSAGES && last.bytes < PAGE_BYTES) return last;
    const page: Page = { groups: [], sequences: [], topicHashes: [], forms: [], bytes: 0 };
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
  const isReading = session.slot >= 0 && session.acknowledged > 0 && context.nowMs - session.silentSinceMs < READING_MS;
  // The sequences of a log group in memory begin again with each leader.
  if (!isReading || qos === 0 || log === null || context.journal.isVolatile(log.group)) return false;
  const overflow = session.overflow instanceof LogOverflow ? session.overflow : new LogOverflow(context, session);
  if (overflow.length >= context.limits.queueMessagesMax * POSITIONS_PER_QUEUED) return false;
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
