import { COUNTER } from '../../../transport/ports.js';
import type { ShardParts } from './parts.js';

/** A lasting shortage is logged once in this many looks, which are a second apart. */
const LOG_LOOKS = 10;

/** Tells the log and the main thread when the shard's memory budgets cost clients something. */
export class MemoryWatch {
  readonly #parts: ShardParts;
  readonly #shard: number;
  /** Totals as of the last line in the log. */
  #logged: Losses;
  #looksUntilLog = 0;

  constructor(parts: ShardParts, shard: number) {
    this.#parts = parts;
    this.#shard = shard;
    this.#logged = this.#losses();
  }

  /** Called each second. */
  look(): void {
    const { cells, engine, log, transport } = this.#parts;
    const { overload } = engine.context.flow;
    cells.setShedsForMemory(this.#shard, overload.isForMemory);
    this.#looksUntilLog = Math.max(0, this.#looksUntilLog - 1);
    const losses = this.#losses();
    const closedForOutput = losses.closedForOutput - this.#logged.closedForOutput;
    const closedForInput = losses.closedForInput - this.#logged.closedForInput;
    const lostFromQueues = losses.lostFromQueues - this.#logged.lostFromQueues;
    const outputBytes = transport.counters[COUNTER.outputMemory];
    const isOutputShort = outputBytes - transport.counters[COUNTER.payloadMemory] > transport.outputRoom();
    if (!isOutputShort && closedForOutput + closedForInput + lostFromQueues === 0) return;
    cells.noteMemoryShortage(this.#shard);
    if (this.#looksUntilLog > 0) return;
    this.#looksUntilLog = LOG_LOOKS;
    this.#logged = losses;
    log.warn(
      'memory.short',
      'memory for client buffers is short: stalled clients lose messages or are disconnected (mqtt.overload.memory_max)',
      {
        outputBytes,
        queuedBytes: overload.backlogs.usedBytes,
        closedForOutput,
        closedForInput,
        lostFromQueues,
      },
    );
  }

  #losses(): Losses {
    const { transport, engine } = this.#parts;
    return {
      closedForOutput: transport.counters[COUNTER.closedForOutput],
      closedForInput: transport.counters[COUNTER.closedForInput],
      lostFromQueues: engine.context.flow.overload.backlogs.sacrifices,
    };
  }
}

interface Losses {
  readonly closedForOutput: number;
  readonly closedForInput: number;
  readonly lostFromQueues: number;
}
