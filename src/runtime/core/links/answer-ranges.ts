import type { Appended } from '../../../broker/topics/publish/appended.js';

/** A range has three words: its first ticket, the number of its tickets, and their outcome. It crosses between nodes. */
export const RANGE_WORDS = 3;
export const RANGE_TICKETS_MAX = 65_536;

/** Collects the answers of one turn for one front. The runs of a batch have consecutive tickets, so one range answers most batches. */
export class AnswerRanges {
  words: Int32Array = new Int32Array(16 * RANGE_WORDS);
  /** The number of words that are in use. */
  length = 0;

  add(ticket: number, outcome: Appended): void {
    const { words, length } = this;
    const count = length === 0 ? RANGE_TICKETS_MAX : words[length - 2];
    if (count < RANGE_TICKETS_MAX && words[length - 3] + count === ticket && words[length - 1] === outcome) {
      words[length - 2] = count + 1;
      return;
    }
    if (length === words.length) {
      this.words = new Int32Array(2 * length);
      this.words.set(words);
    }
    this.words[length] = ticket;
    this.words[length + 1] = 1;
    this.words[length + 2] = outcome;
    this.length = length + RANGE_WORDS;
  }
}
