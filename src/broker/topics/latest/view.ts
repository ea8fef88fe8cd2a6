import { DROP } from '../../../telemetry/metrics/drops.js';
import { frameLength, payloadBytesOf, qosOf } from '../../../wire/frame/frame.js';
import { encodeSubscriptionIdentifiers } from '../../../wire/frame/properties.js';
import type { SubscriptionOptions } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { StoredRun } from '../messages/stored-run.js';
import { dropFor } from '../observe/drop-for.js';
import { mayReceive, mayReceiveFrame, rightsOf } from '../sessions/rights.js';
import type { Feed } from './feed.js';
import { JoinedRuns } from './joined-runs.js';
import { SOURCE, type TopicValue } from './topic-values.js';

/** What one viewer may be sent in this step. A view subtracts what it sends. */
export interface Allowance {
  bytes: number;
  messages: number;
  /** The messages that may be looked at. Access rules may withhold most of them. */
  looks: number;
  /** The sizes of the viewer's windows. A larger block would never fit. */
  readonly bytesMax: number;
  readonly messagesMax: number;
}

/** The viewer has all changes up to `version` in the slots before `end`, which begin where the previous range ends. */
interface Range {
  end: number;
  readonly version: number;
}

/** So many messages of a shared block cost about as much as one that is looked at by itself. */
const MESSAGES_PER_LOOK = 8;
const LAST_SLOT = Number.POSITIVE_INFINITY;

/** One `$latest/` subscription: how far its client is in a feed. See README.md. */
export class View {
  readonly feed: Feed;
  readonly options: SubscriptionOptions;
  isStarted = false;
  readonly #context: ShardContext;
  readonly #session: Session;
  readonly #identifiers: Uint8Array | null;
  /** Values up to this version are older than the subscription. */
  readonly #since: number;
  readonly #wantsOld: boolean;
  /** The next block of the feed's recent messages, and the version of the values before it. */
  #block: number;
  #target: number;
  /** The client has lost its place in the recent messages, and walks the slots until it has the present. */
  #isBehind = false;
  /** One circle of the slots, from `#slot` on, with rising versions. It is empty if the client has all changes up to `#target`. */
  #ranges: Range[];
  #slot = 0;

  constructor(context: ShardContext, session: Session, feed: Feed, options: SubscriptionOptions, wantsOld: boolean) {
    feed.recent.seal(context.clock.monotonicMs());
    this.feed = feed;
    this.options = options;
    this.#context = context;
    this.#session = session;
    this.#identifiers = options.identifier === 0 ? null : encodeSubscriptionIdentifiers([options.identifier]);
    this.#since = feed.values.version;
    this.#wantsOld = wantsOld;
    this.#block = feed.recent.end;
    this.#target = feed.values.version;
    this.#ranges = [{ end: LAST_SLOT, version: 0 }];
  }

  get hasMore(): boolean {
    return this.isStarted && (this.#ranges.length > 0 || this.#target < this.feed.values.version);
  }

  /** Queues what the allowance has room for. */
  send(allowance: Allowance, nowMs: number): void {
    const { recent } = this.feed;
    recent.seal(nowMs);
    if (this.#isBehind || !recent.hasFrom(this.#block)) this.#skipToPresent();
    while (hasRoom(allowance)) {
      if (this.#ranges.length > 0) {
        this.#walk(allowance);
        continue;
      }
      this.#isBehind = false;
      const block = recent.at(this.#block);
      if (block === undefined) return;
      const { run, version } = block;
      const isSeveral = run !== null && run.count > 1;
      if (isSeveral && (run.bytes.length > allowance.bytesMax || run.count > allowance.messagesMax)) this.#skipToPresent();
      else if (isSeveral && (run.bytes.length > allowance.bytes || run.count > allowance.messages)) return;
      else {
        if (run === null) this.#ranges.push({ end: LAST_SLOT, version: this.#target });
        else this.#sendBlock(run, allowance);
        this.#block += 1;
        this.#target = version;
      }
    }
  }

  #skipToPresent(): void {
    if (this.#ranges.length === 0) this.#ranges.push({ end: LAST_SLOT, version: this.#target });
    this.#isBehind = true;
    this.#block = this.feed.recent.end;
    this.#target = this.feed.values.version;
  }

  /** Sends the values that have changed up to `#target`. Later changes are in the blocks that follow. */
  #walk(allowance: Allowance): void {
    const { slots, versions } = this.feed.values;
    const ranges = this.#ranges;
    const target = this.#target;
    const joined = new JoinedRuns();
    let joinedRetain: 0 | 1 = 0;
    while (ranges[0].version < target && hasRoom(allowance)) {
      const { end, version } = ranges[0];
      const last = Math.min(end, slots.length);
      let slot = this.#slot;
      for (; slot < last && hasRoom(allowance); slot += 1) {
        const value = versions[slot] > version && versions[slot] <= target ? slots[slot] : null;
        if (value === null) continue;
        allowance.looks -= 1;
        const isOld = value.source !== SOURCE.live || versions[slot] <= this.#since;
        if (!this.#isSent(value, isOld)) continue;
        const retain = isOld ? 1 : this.#retainOf(value.run);
        if (!joined.isEmpty && (retain !== joinedRetain || !joined.takes(value.run))) this.#queue(joined.finish(), joinedRetain);
        joined.add(value.run);
        joinedRetain = retain;
        allowance.bytes -= value.run.bytes.length;
        allowance.messages -= 1;
      }
      this.#noteWalked(slot === last ? end : slot);
    }
    if (!joined.isEmpty) this.#queue(joined.finish(), joinedRetain);
    if (ranges[0].version < target) return;
    this.#ranges = [];
    this.#slot = 0;
  }

  /** The slots from `#slot` to `end`, which are in the first range, are up to date. */
  #noteWalked(end: number): void {
    const ranges = this.#ranges;
    if (end === ranges[0].end) ranges.shift();
    const previous = ranges.at(-1);
    if (previous?.version === this.#target && previous.end !== LAST_SLOT) previous.end = end;
    else ranges.push({ end, version: this.#target });
    this.#slot = end === LAST_SLOT ? 0 : end;
  }

  #isSent({ topic, run, source }: TopicValue, isOld: boolean): boolean {
    const context = this.#context;
    const { bytes, version, expiresAtMs } = run;
    if ((isOld && !this.#wantsOld) || (expiresAtMs > 0 && expiresAtMs <= context.nowMs)) return false;
    // A client would take an empty message with the retain flag for the removal of a value that it never had.
    if (isOld && payloadBytesOf(bytes, 0, bytes.length, 1, version) === 0) return false;
    if (source < 0) return mayReceive(context, this.#session, topic);
    if (rightsOf(context, this.#session).mayReplay(source, topic)) return true;
    dropFor(context, this.#session, DROP.receiverDenied, 1);
    return false;
  }

  #sendBlock(run: StoredRun, allowance: Allowance): void {
    rightsOf(this.#context, this.#session); // Brings `isGuarded` up to date.
    const allowed = this.#session.isGuarded ? this.#allowedOf(run) : run;
    allowance.looks -= this.#session.isGuarded ? run.count : Math.ceil(run.count / MESSAGES_PER_LOOK);
    if (allowed === null) return;
    allowance.bytes -= allowed.bytes.length;
    allowance.messages -= allowed.count;
    this.#queue(allowed, this.#retainOf(run));
  }

  #allowedOf(run: StoredRun): StoredRun | null {
    const { bytes } = run;
    const frames: Uint8Array[] = [];
    for (let at = 0; at < bytes.length; at += frameLength(bytes, at))
      if (mayReceiveFrame(this.#context, this.#session, bytes, at)) frames.push(bytes.subarray(at, at + frameLength(bytes, at)));
    if (frames.length === run.count) return run;
    return frames.length === 0 ? null : { ...run, bytes: new Uint8Array(Buffer.concat(frames)), count: frames.length, holders: 0 };
  }

  #retainOf({ bytes }: StoredRun): 0 | 1 {
    return this.options.retainAsPublished && (bytes[0] & 1) === 1 ? 1 : 0;
  }

  /** The allowance is the limit here. A queue that refused the newest value would leave the client with an old one. */
  #queue(run: StoredRun, retain: 0 | 1): void {
    const qos = this.options.qos > 0 && qosOf(run.bytes[0]) > 0 ? 1 : 0;
    this.#session.openQueue(this.#context.limits).admit({ run, qos, retain, identifiers: this.#identifiers, log: null });
  }
}

function hasRoom({ bytes, messages, looks }: Allowance): boolean {
  return bytes > 0 && messages > 0 && looks > 0;
}
