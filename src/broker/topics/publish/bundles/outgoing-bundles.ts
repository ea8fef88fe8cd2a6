import type { GroupId } from '../../../../journal/ports.js';
import type { Extension } from '../../../core/shard-core.js';
import type { Connection } from '../../clients/connection.js';
import type { ShardContext } from '../../context.js';
import { APPENDED } from '../appended.js';
import { sequenceOf } from '../checked-batch.js';
import type { BatchRequest, StoredBatch, StreamTopics } from '../ports.js';
import { withoutForgedMark } from '../trusted-batch.js';
import { type Bundle, EARLY_RESULTS, encodeStream, type ResultRow, STORE_BUNDLE } from './requests.js';

/** A bundle leaves before the end of the turn when it reaches one of these limits. A longer batch is sent alone, which saves a copy. */
const BUNDLE_BYTES_MAX = 256 * 1024;
const BUNDLE_BATCHES_MAX = 256;
const NOT_STORED: StoredBatch = { outcome: APPENDED.failed, baseOffset: -1 };

type Producer = Pick<Connection, 'isOpen' | 'phase'>;
type BundleParts = Pick<ShardContext, 'peers' | 'buffers' | 'takeTicket'>;

interface UnansweredBatch {
  /** A copy from the shard's pool. */
  readonly bytes: Uint8Array;
  readonly producer: Producer;
  readonly done: (stored: StoredBatch) => void;
}

/** Collects the batches of a front's producers for other shards. It repeats them by the same rules as `publishBatch`. */
export class OutgoingBundles implements Extension {
  readonly #parts: BundleParts;
  readonly #open = new Map<GroupId, { readonly bundle: Bundle; bytes: number }>();
  readonly #unanswered = new Map<number, UnansweredBatch>();
  /** Each definition of a stream has its own `StreamTopics`. */
  readonly #streams = new WeakMap<StreamTopics, string>();

  constructor(parts: BundleParts) {
    this.#parts = parts;
    parts.peers.serveFront(EARLY_RESULTS, (results) => this.#onResults(results));
  }

  /** @returns false if the caller must publish the batch by itself. Earlier batches of its partition have left by then. */
  maybeAdd(request: BatchRequest, done: (stored: StoredBatch) => void, producer: Producer): boolean {
    const { peers, buffers } = this.#parts;
    const { target, recordCount, maxTimestampMs, mayRetain } = request;
    if (request.madeFor !== undefined || peers.isLedHere(target.group)) return false;
    // Lanes of a cluster can split. A repeated request keeps its order only if all its batches follow one log group.
    const addressee = peers.isClustered ? target.group : peers.leaderOf(target.group);
    const fits = target.intake === undefined && request.bytes.length <= BUNDLE_BYTES_MAX;
    if (!fits || !peers.isAvailable(target.group)) {
      this.#send(addressee);
      return false;
    }
    const open = this.#open.get(addressee) ?? { bundle: [[], []], bytes: 0 };
    this.#open.set(addressee, open);
    const [streams, rows] = open.bundle;
    const stream = this.#streamOf(request);
    if (!streams.includes(stream)) streams.push(stream);
    const bytes = buffers.join([withoutForgedMark(request).bytes]);
    const id = this.#parts.takeTicket();
    this.#unanswered.set(id, { bytes, producer, done });
    rows.push([id, streams.indexOf(stream), target.partition, target.group, recordCount, maxTimestampMs, mayRetain, bytes]);
    open.bytes += bytes.length;
    if (open.bytes >= BUNDLE_BYTES_MAX || rows.length >= BUNDLE_BATCHES_MAX) this.#send(addressee);
    return true;
  }

  /** Returns false, because bundles go to other shards and leave no work here. */
  endTurn(): boolean {
    if (this.#open.size > 0) for (const addressee of this.#open.keys()) this.#send(addressee);
    return false;
  }

  onTick(): void {}

  #streamOf(request: BatchRequest): string {
    let stream = this.#streams.get(request.topics);
    if (stream === undefined) {
      stream = encodeStream(request);
      this.#streams.set(request.topics, stream);
    }
    return stream;
  }

  #send(addressee: GroupId): void {
    const bundle = this.#open.get(addressee)?.bundle;
    if (bundle === undefined) return;
    this.#open.delete(addressee);
    const { peers } = this.#parts;
    const [, rows] = bundle;
    let hasLeft = peers.isReachable(addressee);
    const mayRepeat = (): boolean => {
      bundle[1] = peers.isClustered ? bundle[1].filter(([id]) => this.#mayRepeat(id, hasLeft)) : [];
      hasLeft = true;
      return bundle[1].length > 0;
    };
    const onResponse = (results: readonly ResultRow[] | null): void => {
      this.#onResults(results ?? []);
      for (const row of rows) this.#settle(row[0], NOT_STORED);
    };
    peers.ask(STORE_BUNDLE, addressee, bundle, onResponse, mayRepeat);
  }

  #mayRepeat(id: number, hasLeft: boolean): boolean {
    const batch = this.#unanswered.get(id);
    if (batch === undefined || !batch.producer.isOpen || batch.producer.phase === 'closing') return false;
    return !hasLeft || sequenceOf(batch.bytes) !== null;
  }

  #onResults(results: readonly ResultRow[]): void {
    for (const [id, outcome, baseOffset, logStart, refusal] of results)
      this.#settle(id, refusal === undefined ? { outcome, baseOffset, logStart } : { outcome, baseOffset, refusal });
  }

  #settle(id: number, stored: StoredBatch): void {
    const batch = this.#unanswered.get(id);
    if (batch === undefined) return;
    this.#unanswered.delete(id);
    this.#parts.buffers.release(batch.bytes);
    batch.done(stored);
  }
}
