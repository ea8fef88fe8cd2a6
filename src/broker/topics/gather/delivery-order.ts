import { behindTopicOf, topicOffsetOf } from '../../../wire/frame/frame.js';
import {
  longAt,
  PUSH_FRONT,
  PUSH_LOG_GROUP,
  PUSH_SEQUENCE,
  RUN_OFFSET,
  RUN_ORDER,
  RUN_PUBLISHER,
  RUN_WORDS,
} from '../messages/run-rows.js';
import type { GatheredRows } from './gathered-rows.js';

const NONE = -1;
const ROWS_FIRST = 256;
/** Shards that differ only above these bits share their lists, which keeps more order than needed. */
const FRONT_BITS = 8;

type Rows = Pick<GatheredRows, 'words' | 'bytes' | 'frameWords' | 'size'>;

/** A hash table from 32-bit keys to rows. Each ordering clears it. */
class RowsByKey {
  #keys: Int32Array = new Int32Array(0);
  #rows: Int32Array = new Int32Array(0);
  #shift = 0;

  clear(keysMax: number): void {
    this.#shift = Math.clz32(keysMax) - 1;
    const size = 2 ** (32 - this.#shift);
    if (this.#rows.length < size) {
      this.#keys = new Int32Array(size);
      this.#rows = new Int32Array(size);
    }
    this.#rows.fill(NONE, 0, size);
  }

  /** @returns the row that the key had before, or NONE. */
  replace(key: number, row: number): number {
    const slot = this.#slotOf(key);
    const before = this.#rows[slot];
    this.#rows[slot] = row;
    return before;
  }

  /** Gives the key the lower of this row and the one that it has. @returns that row. */
  keepLower(key: number, row: number): number {
    const slot = this.#slotOf(key);
    if (this.#rows[slot] === NONE || this.#rows[slot] > row) this.#rows[slot] = row;
    return this.#rows[slot];
  }

  #slotOf(key: number): number {
    const keys = this.#keys;
    const rows = this.#rows;
    const mask = -1 >>> this.#shift;
    let slot = Math.imul(key, 0x9e3779b1) >>> this.#shift;
    while (rows[slot] !== NONE && keys[slot] !== key) slot = (slot + 1) & mask;
    keys[slot] = key;
    return slot;
  }
}

/*
  Orders the rows that a shard has gathered. They keep the order in which they came, except that a row first pulls forward

    - the rows of its connection that were published before it, and were committed later by another lane, and
    - the rows of its topic that came before it, so that a topic keeps the order of its log.

  These demands contradict each other if two connections race on two topics, and the logs took them in opposite orders. The order of each
  connection then wins, because neither publisher can know which of them was first.
*/
export class DeliveryOrder {
  /** The result of `choose`. */
  chosen: Int32Array = new Int32Array(0);
  /** A row has 1 here if it is among the chosen ones. */
  isChosen: Uint8Array = new Uint8Array(0);
  /** The value of `RunView.overtaken` for each chosen row. */
  overtaken: Float64Array = new Float64Array(0);
  /** The row that was not ready, if `choose` has left any. */
  blocked: number = NONE;
  readonly #lastOfKey = new RowsByKey();
  #stamps: Float64Array = new Float64Array(0);
  #earlierOfTopic: Int32Array = new Int32Array(0);
  /** The rows of a connection form a list by their stamps. A connection has the number of the first row that came from it. */
  #connections: Int32Array = new Int32Array(0);
  #earlier: Int32Array = new Int32Array(0);
  #later: Int32Array = new Int32Array(0);
  /** The earliest row of each connection that is not chosen, and whether one of its rows is on the stack. */
  #heads: Int32Array = new Int32Array(0);
  #isWaiting: Uint8Array = new Uint8Array(0);
  #stack: Int32Array = new Int32Array(0);

  /** Chooses all rows, in the order in which they came. */
  keep(size: number): number {
    this.#reset(size);
    for (let row = 0; row < size; row += 1) this.chosen[row] = row;
    this.isChosen.fill(1, 0, size);
    return size;
  }

  /** Chooses rows until the next one is not ready. @returns their number. */
  choose(rows: Rows, isReady: (at: number) => boolean): number {
    this.#reset(rows.size);
    this.#linkTopics(rows);
    this.#linkConnections(rows);
    const count = this.#takeReady(rows.size, isReady);
    this.#findOvertaken(rows, count);
    return count;
  }

  #takeReady(size: number, isReady: (at: number) => boolean): number {
    const { chosen, isChosen } = this;
    const connections = this.#connections;
    const heads = this.#heads;
    const isWaiting = this.#isWaiting;
    const stack = this.#stack;
    let count = 0;
    for (let row = 0; row < size; row += 1) {
      stack[0] = row;
      for (let top = 0; top >= 0;) {
        const connection = connections[stack[top]];
        isWaiting[connection] = 1 - isChosen[stack[top]];
        if (isWaiting[connection] === 0) {
          top -= 1;
          continue;
        }
        const head = heads[connection];
        const earlier = this.#earlierOfTopic[head];
        if (earlier !== NONE && isChosen[earlier] === 0 && isWaiting[connections[earlier]] === 0) {
          top += 1;
          stack[top] = earlier;
          continue;
        }
        if (!isReady(head * RUN_WORDS)) {
          this.blocked = head;
          return count;
        }
        chosen[count] = head;
        count += 1;
        isChosen[head] = 1;
        heads[connection] = this.#later[head];
      }
    }
    return count;
  }

  /** Notes for each chosen row the first row of its log group that it overtakes. The later ones that matter to a cursor have higher sequences. */
  #findOvertaken({ words, size }: Rows, count: number): void {
    const { chosen, isChosen, overtaken } = this;
    const firstOfGroup = this.#lastOfKey;
    firstOfGroup.clear(size);
    for (let row = size - 1; row >= 0 && count < size; row -= 1)
      if (isChosen[row] === 0) firstOfGroup.replace(words[row * RUN_WORDS + PUSH_LOG_GROUP], row);
    for (let place = count - 1; place >= 0; place -= 1) {
      const row = chosen[place];
      const first = firstOfGroup.keepLower(words[row * RUN_WORDS + PUSH_LOG_GROUP], row);
      if (first < row) overtaken[row] = longAt(words, first * RUN_WORDS + PUSH_SEQUENCE);
    }
  }

  #linkTopics(rows: Rows): void {
    const { words, size } = rows;
    this.#lastOfKey.clear(size);
    for (let row = 0; row < size; row += 1)
      this.#earlierOfTopic[row] = this.#lastOfKey.replace(topicKeyOf(rows, words[row * RUN_WORDS + RUN_OFFSET]), row);
  }

  /** Each lane pushes the rows of a connection in their order, so the search for a row's place begins at the row that came last. */
  #linkConnections({ words, size }: Rows): void {
    const stamps = this.#stamps;
    const earlier = this.#earlier;
    const later = this.#later;
    this.#lastOfKey.clear(size);
    for (let row = 0; row < size; row += 1) {
      const at = row * RUN_WORDS;
      const publisher = words[at + RUN_PUBLISHER];
      let before = this.#lastOfKey.replace(publisher < 0 ? NONE : (publisher << FRONT_BITS) ^ words[at + PUSH_FRONT], row);
      const connection = before === NONE ? row : this.#connections[before];
      const stamp = publisher < 0 ? 0 : longAt(words, at + RUN_ORDER);
      let after = before === NONE ? NONE : later[before];
      // A row without a stamp follows all that its connection has here.
      for (; after !== NONE && (stamp === 0 || stamps[after] <= stamp); after = later[after]) before = after;
      for (; before !== NONE && stamp !== 0 && stamps[before] > stamp; before = earlier[before]) after = before;
      stamps[row] = stamp === 0 && before !== NONE ? stamps[before] : stamp;
      this.#connections[row] = connection;
      earlier[row] = before;
      later[row] = after;
      if (before === NONE) this.#heads[connection] = row;
      else later[before] = row;
      if (after !== NONE) earlier[after] = row;
    }
  }

  #reset(size: number): void {
    if (this.chosen.length < size) this.#resize(Math.max(ROWS_FIRST, 2 * size));
    this.isChosen.fill(0, 0, size);
    this.#isWaiting.fill(0, 0, size);
    this.overtaken.fill(Number.POSITIVE_INFINITY, 0, size);
  }

  #resize(rows: number): void {
    this.overtaken = new Float64Array(rows);
    this.chosen = new Int32Array(rows);
    this.isChosen = new Uint8Array(rows);
    this.#stamps = new Float64Array(rows);
    this.#earlierOfTopic = new Int32Array(rows);
    this.#connections = new Int32Array(rows);
    this.#earlier = new Int32Array(rows);
    this.#later = new Int32Array(rows);
    this.#heads = new Int32Array(rows);
    this.#isWaiting = new Uint8Array(rows);
    this.#stack = new Int32Array(rows);
  }
}

/** A hash of a frame's topic that takes four bytes a step. The last step may overlap the one before, or the head of the frame. */
function topicKeyOf({ bytes, frameWords }: Rows, offset: number): number {
  const from = topicOffsetOf(bytes, offset);
  const last = behindTopicOf(bytes, offset) - 4;
  let key = last - from;
  for (let at = from; at < last; at += 4) key = Math.imul(key ^ (key >>> 15) ^ frameWords.getInt32(at, true), 0x85ebca6b);
  // A topic of one byte would reach back to the Remaining Length.
  return key ^ (key >>> 15) ^ (frameWords.getInt32(last, true) >> (last < from - 2 ? 8 : 0));
}
