import { assert } from '../../../base/assert.js';
import type { StoredMessage } from '../../core/model.js';

/*
  The messages of one retained store, as bytes. An object and a typed array for each would take several times the size of a short message.

    slot     +0 received at (f64)   +8 expires at (f64)   +16 node (i32)   +20 length * 2, plus 1 for MQTT 5 (u32)   +24 the frame

  Slots have fixed sizes, and those of one size fill a row of chunks without gaps: the last one moves into the place of one that is removed.
  So memory never fragments, and it is returned when messages go. Readers get copies, because slots move and are overwritten.
*/

const RECEIVED = 0;
const EXPIRES = 8;
const NODE = 16;
const LENGTH = 20;
const HEAD_BYTES = 24;
/** A longer frame has memory of its own, which never changes, so readers share it. Its slot has only the head. */
const PACKED_BYTES_MAX = 8192 - HEAD_BYTES;
const CHUNK_BYTES = 32 * 1024;

/** A message whose frame lies in memory that the store must not keep. */
export interface BorrowedMessage extends Omit<StoredMessage, 'topic' | 'frame'> {
  readonly bytes: Uint8Array;
  readonly offset: number;
  readonly length: number;
}

interface Chunk {
  readonly bytes: Uint8Array;
  readonly view: DataView;
}

/** All slots of one size. */
interface Row {
  readonly slotBytes: number;
  readonly chunkSlots: number;
  readonly chunks: Chunk[];
  /** The slots below this number are in use. */
  count: number;
}

/** Keeps one message for each of some nodes of a tree. The caller knows which nodes have one. */
export class PackedMessages {
  readonly #rows = new Map<number, Row>();
  /** The place of each node's message: the size of its slot, and its number in the row of that size. */
  #slotBytes: Uint16Array = new Uint16Array(0);
  #slots: Int32Array = new Int32Array(0);
  readonly #longFrames = new Map<number, Uint8Array>();
  /** The start of the slot whose chunk `#locate` has returned last. */
  #at = 0;

  lengthOf(node: number): number {
    return this.#locate(node).view.getUint32(this.#at + LENGTH, true) >>> 1;
  }

  expiryOf(node: number): number {
    return this.#locate(node).view.getFloat64(this.#at + EXPIRES, true);
  }

  /** Copies a message to a node, in place of the one that it may have. @param expiresAtMs replaces the message's own time. */
  set(node: number, { bytes, offset, length, version, receivedAtMs }: BorrowedMessage, expiresAtMs: number): void {
    if (node >= this.#slots.length) this.#grow(2 * node + 1);
    const isLong = length > PACKED_BYTES_MAX;
    const wanted = slotBytesFor(isLong ? 0 : length);
    const present = this.#slotBytes[node];
    // A slot that is a little too large stays, so that a message whose length varies does not move each time.
    if (present < wanted || present > wanted + (wanted >> 2)) {
      if (present > 0) this.delete(node);
      this.#append(node, wanted);
    }
    const { bytes: chunk, view } = this.#locate(node);
    const at = this.#at;
    view.setFloat64(at + RECEIVED, receivedAtMs, true);
    view.setFloat64(at + EXPIRES, expiresAtMs, true);
    view.setInt32(at + NODE, node, true);
    view.setUint32(at + LENGTH, 2 * length + (version === 5 ? 1 : 0), true);
    const frame = new Uint8Array(bytes.buffer, bytes.byteOffset + offset, length);
    if (isLong) this.#longFrames.set(node, frame.slice());
    else {
      chunk.set(frame, at + HEAD_BYTES);
      if (present === slotBytesFor(0)) this.#longFrames.delete(node);
    }
  }

  delete(node: number): void {
    const row = this.#rowOf(node);
    const { slotBytes, chunkSlots, chunks } = row;
    row.count -= 1;
    if (this.#slots[node] !== row.count) {
      const last = chunks[Math.floor(row.count / chunkSlots)];
      const from = (row.count % chunkSlots) * slotBytes;
      this.#locate(node).bytes.set(last.bytes.subarray(from, from + slotBytes), this.#at);
      this.#slots[last.view.getInt32(from + NODE, true)] = this.#slots[node];
    }
    this.#slotBytes[node] = 0;
    this.#longFrames.delete(node);
    // One empty chunk stays, so that a message that comes and goes does not allocate one each time.
    if (row.count <= (chunks.length - 2) * chunkSlots) chunks.pop();
  }

  /** Appends the messages of some nodes. Their frames share one new buffer, because allocating costs more than copying. */
  read(nodes: readonly number[], topicOf: (node: number) => string, into: StoredMessage[]): void {
    if (nodes.length === 0) return;
    let total = 0;
    for (const node of nodes) {
      const length = this.lengthOf(node);
      if (length <= PACKED_BYTES_MAX) total += length;
    }
    const buffer = new ArrayBuffer(total);
    let filled = 0;
    for (const node of nodes) {
      const { bytes, view } = this.#locate(node);
      const at = this.#at;
      const word = view.getUint32(at + LENGTH, true);
      const length = word >>> 1;
      let frame = length > PACKED_BYTES_MAX ? this.#longFrames.get(node) : undefined;
      if (frame === undefined) {
        frame = new Uint8Array(buffer, filled, length);
        frame.set(bytes.subarray(at + HEAD_BYTES, at + HEAD_BYTES + length));
        filled += length;
      }
      into.push({
        topic: topicOf(node),
        frame,
        version: (word & 1) === 1 ? 5 : 4,
        receivedAtMs: view.getFloat64(at + RECEIVED, true),
        expiresAtMs: view.getFloat64(at + EXPIRES, true),
      });
    }
  }

  #rowOf(node: number): Row {
    const row = this.#rows.get(this.#slotBytes[node]);
    assert(row !== undefined, 'the node has a message');
    return row;
  }

  /** Returns the chunk of a node's slot, and sets `#at`. */
  #locate(node: number): Chunk {
    const { slotBytes, chunkSlots, chunks } = this.#rowOf(node);
    const slot = this.#slots[node];
    this.#at = (slot % chunkSlots) * slotBytes;
    return chunks[Math.floor(slot / chunkSlots)];
  }

  #append(node: number, slotBytes: number): void {
    let row = this.#rows.get(slotBytes);
    if (row === undefined) {
      row = { slotBytes, chunkSlots: Math.floor(CHUNK_BYTES / slotBytes), chunks: [], count: 0 };
      this.#rows.set(slotBytes, row);
    }
    if (row.count === row.chunks.length * row.chunkSlots) {
      const buffer = new ArrayBuffer(row.chunkSlots * slotBytes);
      row.chunks.push({ bytes: new Uint8Array(buffer), view: new DataView(buffer) });
    }
    this.#slotBytes[node] = slotBytes;
    this.#slots[node] = row.count;
    row.count += 1;
  }

  #grow(nodes: number): void {
    const slotBytes = new Uint16Array(nodes);
    const slots = new Int32Array(nodes);
    slotBytes.set(this.#slotBytes);
    slots.set(this.#slots);
    this.#slotBytes = slotBytes;
    this.#slots = slots;
  }
}

/** Rounds up to a multiple of 16 bytes, and from 256 bytes on to one of eight sizes for each doubling. */
function slotBytesFor(frameBytes: number): number {
  const bytes = HEAD_BYTES + frameBytes;
  const step = Math.max(16, 1 << (28 - Math.clz32(bytes)));
  return (bytes + step - 1) & -step;
}
