import {
  FLAG_FOLLOWS,
  longAt,
  PUSH_FRONT,
  PUSH_LOG_GROUP,
  PUSH_SEQUENCE,
  PUSH_SHARED_GROUP,
  RUN_COUNT,
  RUN_FLAGS,
  RUN_LENGTH,
  RUN_OFFSET,
  RUN_ORDER,
  RUN_PUBLISHER,
  RUN_PUBLISHER_HASH,
  RUN_TENANT,
  RUN_WORDS,
  RunRows,
  setLong,
  versionAt,
} from './run-rows.js';
import type { RunView } from './run-view.js';

/** Push rows that this shard delivers. A receiver that cannot take them as a batch gets each as a view. */
export class PushRows extends RunRows {
  /** Sets the publisher of a run that `load` has filled in. Only the holder of the rows knows how to find it. */
  loadPublisher: (at: number, run: RunView) => void = () => {};

  /** The value of `RunView.overtaken` for each row. It is null if no row overtakes another. */
  overtaken: Float64Array | null = null;

  overtakenAt(at: number): number {
    return this.overtaken === null ? Number.POSITIVE_INFINITY : this.overtaken[at / RUN_WORDS];
  }

  /** Fills a view with the run of a push row. */
  load(at: number, run: RunView): void {
    const { words } = this;
    run.set(this.space, this.bytes, words[at + RUN_OFFSET], words[at + RUN_LENGTH], words[at + RUN_COUNT], versionAt(words, at));
    run.logGroup = words[at + PUSH_LOG_GROUP];
    run.sequence = longAt(words, at + PUSH_SEQUENCE);
    run.orderUs = longAt(words, at + RUN_ORDER);
    run.publisherHash = words[at + RUN_PUBLISHER_HASH];
    run.follows = (words[at + RUN_FLAGS] & FLAG_FOLLOWS) !== 0;
    run.overtaken = this.overtakenAt(at);
    this.loadPublisher(at, run);
  }

  /** Writes the push row of a run, whose memory becomes that of all rows. */
  store(at: number, run: RunView, tenant: number, sharedGroup: number): void {
    const { words } = this;
    this.bytes = run.bytes;
    this.space = run.space;
    words[at + RUN_OFFSET] = run.offset;
    words[at + RUN_LENGTH] = run.length;
    words[at + RUN_COUNT] = run.count;
    words[at + RUN_FLAGS] = run.version | (run.follows ? FLAG_FOLLOWS : 0);
    words[at + RUN_TENANT] = tenant;
    words[at + RUN_PUBLISHER] = run.publisher < 0 ? run.connection : run.publisher;
    words[at + RUN_PUBLISHER_HASH] = run.publisherHash;
    setLong(words, at + RUN_ORDER, run.orderUs);
    words[at + PUSH_FRONT] = run.publisherFront;
    words[at + PUSH_LOG_GROUP] = run.logGroup;
    words[at + PUSH_SHARED_GROUP] = sharedGroup;
    setLong(words, at + PUSH_SEQUENCE, run.sequence);
  }
}
