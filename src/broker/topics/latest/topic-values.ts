import { qosOf } from '../../../wire/frame/frame.js';
import type { StoredRun } from '../messages/stored-run.js';

/** Where a value comes from, if not from a stream. Those have the stream's id. */
export const SOURCE = { live: -1, retained: -2 } as const;

/** The version of a stored value that is not shown yet, and of a free slot. */
const HIDDEN = 0;
/** The memory of a topic beside its name and its frame. */
const SLOT_BYTES = 400;

export interface TopicValue {
  readonly topic: string;
  /** One frame. */
  run: StoredRun;
  source: number;
  /** When it was published, in milliseconds since the epoch. */
  timeMs: number;
}

/** The newest message of each topic of one filter. A topic keeps its slot, so a viewer that walks the slots in a circle is fair to all. */
export class TopicValues {
  readonly slots: (TopicValue | null)[] = [];
  /** For each slot, `version` at its last change. */
  readonly versions: number[] = [];
  /** Counts the changes. */
  version = 0;
  bytes = 0;
  readonly #slotByTopic = new Map<string, number>();
  readonly #free: number[] = [];
  #hidden: number[] = [];

  setLive(topic: string, run: StoredRun): void {
    this.version += 1;
    this.versions[this.#set(topic, run, SOURCE.live, run.receivedAtMs)] = this.version;
  }

  /** Takes a stored message unless a newer one is known. Viewers see it after `reveal`. */
  offerStored(topic: string, run: StoredRun, source: number, timeMs: number): void {
    // A retained message of QoS 1 or 2 is in a stream too, so the stream's last message is never older.
    const rankMs = source === SOURCE.retained && qosOf(run.bytes[0]) > 0 ? 0 : timeMs;
    const known = this.slots[this.#slotByTopic.get(topic) ?? this.slots.length] ?? null;
    if (known !== null && (known.source === SOURCE.live || known.timeMs > rankMs)) return;
    if (known?.timeMs === rankMs && source === SOURCE.retained) return;
    const slot = this.#set(topic, run, source, rankMs);
    this.versions[slot] = HIDDEN;
    this.#hidden.push(slot);
  }

  /** @returns whether any value was hidden. */
  reveal(): boolean {
    const hidden = this.#hidden.filter((slot) => this.slots[slot] !== null && this.versions[slot] === HIDDEN);
    this.#hidden = [];
    if (hidden.length > 0) this.version += 1;
    for (const slot of hidden) this.versions[slot] = this.version;
    return hidden.length > 0;
  }

  /** Forgets the quarter of the topics that have been silent longest. */
  evict(): void {
    const timesMs = Float64Array.from(this.#slotByTopic.values(), (slot) => this.slots[slot]?.timeMs ?? 0).sort();
    let left = Math.ceil(timesMs.length / 4);
    const untilMs = timesMs[left - 1];
    for (const isEvicted of [(timeMs: number) => timeMs < untilMs, (timeMs: number) => timeMs === untilMs]) {
      for (const [slot, value] of this.slots.entries()) {
        if (left === 0 || value === null || !isEvicted(value.timeMs)) continue;
        left -= 1;
        this.#remove(slot, value);
      }
    }
  }

  /** Forgets a value that is stored only as a retained message, unless it is newer than `untilMs`. */
  forgetRetained(slot: number, untilMs: number): void {
    const value = this.slots[slot];
    if (value === null || value.run.receivedAtMs > untilMs) return;
    const firstByte = value.run.bytes[0];
    if (value.source === SOURCE.retained || (value.source === SOURCE.live && qosOf(firstByte) === 0 && (firstByte & 1) === 1))
      this.#remove(slot, value);
  }

  #set(topic: string, run: StoredRun, source: number, timeMs: number): number {
    const slot = this.#slotByTopic.get(topic) ?? this.#free.pop() ?? this.slots.length;
    const known = this.slots[slot] ?? null;
    if (known === null) {
      this.#slotByTopic.set(topic, slot);
      this.slots[slot] = { topic, run, source, timeMs };
      this.bytes += SLOT_BYTES + topic.length + run.bytes.length;
      return slot;
    }
    this.bytes += run.bytes.length - known.run.bytes.length;
    known.run = run;
    known.source = source;
    known.timeMs = timeMs;
    return slot;
  }

  #remove(slot: number, { topic, run }: TopicValue): void {
    this.#slotByTopic.delete(topic);
    this.slots[slot] = null;
    this.versions[slot] = HIDDEN;
    this.#free.push(slot);
    this.bytes -= SLOT_BYTES + topic.length + run.bytes.length;
  }
}
