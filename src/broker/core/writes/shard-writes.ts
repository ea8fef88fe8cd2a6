import type { Random } from '../../../base/random.js';
import { runInSteps, type Steps } from '../../../base/steps.js';
import type { GroupId } from '../../../journal/ports.js';
import type { ShardCore } from '../shard-core.js';
import { FrontWriter } from './front-writer.js';
import type { WriteKind, Writer, Writes } from './ports.js';
import { serveWrites } from './serve-writes.js';
import { WRITES_TABLE, WriteRows } from './write-rows.js';

/** Both halves of the ordered writes on one shard. */
export class ShardWrites implements Writes {
  readonly #core: ShardCore;
  readonly #random: Random;
  readonly #rows: ReadonlyMap<GroupId, WriteRows>;
  readonly #writers: Pick<FrontWriter<never, never>, 'isIdle' | 'isRefusing' | 'abandon'>[] = [];
  #disconnectsRunning = 0;

  constructor(core: ShardCore, random: Random) {
    this.#core = core;
    this.#random = random;
    this.#rows = core.leadership.add((log) => new WriteRows(() => log.table(WRITES_TABLE)));
  }

  /** Whether every write of this front has its result. */
  get isIdle(): boolean {
    return this.#writers.every(({ isIdle }) => isIdle);
  }

  open<Body, Outcome = never>(kind: WriteKind<Body, Outcome>): Writer<Body, Outcome> {
    const writer = new FrontWriter(this.#core, this.#random, kind);
    serveWrites(this.#core, this.#rows, kind);
    this.#writers.push(writer);
    this.#core.extensions.push(writer);
    return writer;
  }

  /**
   * This front is cut off. Its clients continue on other nodes, so a late repetition would break their order.
   * @param disconnectAll ends the connections. Until it has finished, the clients that are left cannot write.
   */
  abandon(disconnectAll: Steps): void {
    runInSteps(this.#core, this.#refuseDuring(disconnectAll));
    for (const writer of this.#writers) writer.abandon();
  }

  *#refuseDuring(steps: Steps): Steps {
    this.#disconnectsRunning += 1;
    for (const writer of this.#writers) writer.isRefusing = true;
    yield* steps;
    this.#disconnectsRunning -= 1;
    for (const writer of this.#writers) writer.isRefusing = this.#disconnectsRunning > 0;
  }
}
