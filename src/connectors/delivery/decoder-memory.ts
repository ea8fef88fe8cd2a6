import { BadValue } from '../../base/values.js';
import type { MemoryChange } from '../../broker/queues/connectors/ports.js';
import type { DecoderMemory } from '../../rules/ports.js';

/** The limit of keys and texts together, in characters. */
const SIZE_MAX = 16 * 1024 * 1024;
const ENTRY_SIZE = 128;
const NO_CHANGES: readonly MemoryChange[] = [];

/** The memory of a sink's decoders. It notes its changes, so that they are stored with the position of the record that caused them. */
export class TrackedMemory implements DecoderMemory {
  readonly #texts = new Map<string, string>();
  readonly #changes: MemoryChange[] = [];
  #size = 0;

  constructor(stored: Iterable<readonly [string, string]> = []) {
    for (const [key, text] of stored) {
      this.#texts.set(key, text);
      this.#size += sizeOfEntry(key, text);
    }
  }

  get(key: string): string | undefined {
    return this.#texts.get(key);
  }

  set(key: string, text: string | null): void {
    const before = this.#texts.get(key) ?? null;
    if (before === text) return;
    const size = this.#size - sizeOfEntry(key, before) + sizeOfEntry(key, text);
    if (size > SIZE_MAX) throw new BadValue('the sink cannot remember more than 16 MiB of births; divide its topics among several sinks');
    this.#size = size;
    if (text === null) this.#texts.delete(key);
    else this.#texts.set(key, text);
    this.#changes.push([key, text]);
  }

  takeChanges(): readonly MemoryChange[] {
    return this.#changes.length === 0 ? NO_CHANGES : this.#changes.splice(0);
  }
}

function sizeOfEntry(key: string, text: string | null): number {
  return text === null ? 0 : ENTRY_SIZE + key.length + text.length;
}
