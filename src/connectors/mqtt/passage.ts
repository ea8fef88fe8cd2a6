import type { Clock } from '../../base/clock.js';
import { Blame } from './blame.js';
import type { OutgoingMessage, WireClient } from './wire-client.js';

/** A message on its way over the bridge. */
export interface Letter {
  readonly message: OutgoingMessage;
  /** Where it comes from; 0: QoS 0, which nobody acknowledges. */
  readonly packetId: number;
  /** Rising: the order in which they came. */
  readonly number: number;
}

export type GivenUp = 'refused' | 'too-large';

export interface PassageOptions {
  readonly inFlightMax: number;
  /** Pauses before what was refused for now is tried again. */
  readonly pauseMsMin: number;
  readonly pauseMsMax: number;
  readonly clock: Clock;
  /** This broker takes them. What it refuses with 0x83 it could not store: its disk or a shard failed, and the message is as good as before. */
  readonly isToUs: boolean;
  /** It is the other side's: whoever sent it hears so. */
  readonly onTaken: (letter: Letter) => void;
  /** It is nobody's: likewise. @param words why, for people. */
  readonly onGivenUp: (letter: Letter, why: GivenUp, words: string) => void;
  /** Whether more may come. */
  readonly onFlow: (isOpen: boolean) => void;
}

/** Letters of one topic that was refused for now, or may end the connection. */
interface Held {
  /** In their order. */
  readonly letters: Letter[];
  dueMs: number;
  pauseMs: number;
  /** On its way once more: the first, save where it is in question and another may speak for the topic. */
  tried: Letter | null;
  refusals: number;
  /** Letters that others were taken of when this one was refused first. */
  takenBefore: number;
}

const FAILED_FROM = 0x80;
/** It may be taken later: not stored (as RobustMQ says it), unavailable, busy, identifier in use, receive maximum, rate, quota. */
const TRY_LATER: ReadonlySet<number> = new Set([0x83, 0x88, 0x89, 0x91, 0x93, 0x96, 0x97]);
/** "Implementation specific": some brokers mean this message by it. It is given up after so many refusals, if others were taken meanwhile. */
const UNCLEAR = 0x83;
const UNCLEAR_REFUSALS_MAX = 10;
/** How long a letter that may end the connection lets others go first. */
const LET_PASS_MS = 5000;
/** Letters that wait here, and their bytes, from which on no more is read. */
const WAITING_MAX = 2000;
const WAITING_BYTES_MAX: number = 32 * 1024 * 1024;

/**
 * One way over a bridge. Whoever sends a letter hears of it when the other side has it, so nothing is lost when a connection ends: it comes again.
 *
 *   take --> queue --(room at the other side)--> under way --> taken | given up
 *              ^                                    |
 *              +---- held, by topic, for a while <--+ refused for now: other topics go on, and the order within its own stays
 *
 * What the other side does not take for good is given up, so that what follows gets through: by its answer, or by what Blame finds.
 */
export class Passage {
  readonly #options: PassageOptions;
  readonly #blame: Blame = new Blame();
  #to: WireClient | null = null;
  #queue: Letter[] = [];
  readonly #underWay: Set<Letter> = new Set();
  /** Alone under way. */
  #alone: Letter | null = null;
  /** The last that nobody acknowledges. */
  #unproven: Letter | null = null;
  readonly #held: Map<string, Held> = new Map();
  #taken = 0;
  #bytes = 0;
  #numberLast = 0;
  #isCongested = false;
  #isOpen = true;

  constructor(options: PassageOptions) {
    this.#options = options;
  }

  get underWay(): number {
    return this.#underWay.size;
  }

  /** Refused for now, or behind one that was. */
  get held(): number {
    let count = 0;
    for (const { letters } of this.#held.values()) count += letters.length;
    return count;
  }

  /** The other side is there, and has said what it takes. */
  begin(to: WireClient): void {
    this.#to = to;
    this.#work();
  }

  /** It waits until the other side is there, too. */
  take(message: OutgoingMessage, packetId: number): void {
    if (this.#to === null && packetId === 0) return;
    this.#bytes += message.payload.length;
    this.#numberLast += 1;
    this.#queue.push({ message, packetId, number: this.#numberLast });
    this.#work();
  }

  /** The other side takes bytes again. */
  onDrained(): void {
    this.#isCongested = false;
    this.#work();
  }

  onTick(): void {
    if (this.#held.size === 0) return;
    const nowMs = this.#options.clock.monotonicMs();
    for (const held of this.#held.values()) if (held.tried === null && nowMs >= held.dueMs) this.#tryAgain(held);
    this.#work();
  }

  /**
   * The other side is gone. What it has not answered waits for it; nobody waits for QoS 0.
   * @param isTheirs it ended the connection. @returns whether it did so over a message, and takes others.
   */
  interrupt(isTheirs: boolean): boolean {
    const underWay = this.#underWay.size > 0 ? [...this.#underWay] : this.#unproven === null ? [] : [this.#unproven];
    const suspicious = underWay.map(({ message, packetId }) => ({ topic: message.topic, packetId }));
    const hasTaken = this.#taken > 0;
    const isOver = isTheirs && this.#blame.onEnded(suspicious, hasTaken, this.#options.clock.monotonicMs());
    const waiting = new Set([...this.#underWay, ...this.#queue]);
    for (const { letters } of this.#held.values()) for (const letter of letters) waiting.add(letter);
    const isOpen = this.#isOpen;
    this.clear();
    this.#isOpen = isOpen; // Whoever sends is still there, and may be told.
    this.#to = null;
    this.#queue = [...waiting].filter(({ packetId }) => packetId > 0).sort((left, right) => left.number - right.number);
    for (const letter of this.#queue) this.#bytes += letter.message.payload.length;
    this.#work();
    return isOver && hasTaken;
  }

  /** Whoever sent all this is gone, and sends it again. */
  clear(): void {
    this.#queue = [];
    this.#bytes = 0;
    this.#underWay.clear();
    this.#held.clear();
    this.#alone = null;
    this.#unproven = null;
    this.#taken = 0;
    this.#isCongested = false;
    this.#isOpen = true;
  }

  #work(): void {
    while (this.#to !== null && this.#queue.length > 0 && this.#alone === null && this.#sendNext(this.#queue[0]));
    const isOpen = !this.#isCongested && this.#queue.length < WAITING_MAX && this.#bytes < WAITING_BYTES_MAX;
    if (isOpen === this.#isOpen) return;
    this.#isOpen = isOpen;
    this.#options.onFlow(isOpen);
  }

  /** @returns false if it has to wait where it is. */
  #sendNext(letter: Letter): boolean {
    const { topic, qos } = letter.message;
    const held = this.#held.get(topic);
    const isTried = held?.tried === letter;
    if (held !== undefined && !isTried && qos > 0) {
      this.#queue.shift();
      insert(held.letters, letter);
      return true;
    }
    const nowMs = this.#options.clock.monotonicMs();
    const verdict = this.#blame.judge({ topic, packetId: letter.packetId }, nowMs);
    if (verdict === 'guilty') {
      this.#queue.shift();
      this.#blame.onGivenUp({ topic, packetId: letter.packetId });
      this.#giveUp(letter, 'refused', 'the connection closed each time it was sent, while other messages were accepted');
      return true;
    }
    if (verdict === 'last' && !isTried && qos > 0) {
      this.#queue.shift();
      this.#hold(letter, LET_PASS_MS, nowMs);
      return true;
    }
    const isAlone = verdict !== 'free';
    if (isAlone && this.#underWay.size > 0) return false;
    if (qos > 0 && this.#underWay.size >= this.#room) return false;
    this.#queue.shift();
    this.#send(letter, isAlone, nowMs);
    return true;
  }

  get #room(): number {
    return Math.min(this.#options.inFlightMax, this.#to?.offer.receiveMaximum ?? 0);
  }

  #send(letter: Letter, isAlone: boolean, nowMs: number): void {
    const { message } = letter;
    const isAnswered = message.qos > 0 || isAlone;
    if (isAnswered) this.#underWay.add(letter);
    else this.#unproven = letter;
    if (isAlone) this.#alone = letter;
    const sending = this.#to?.publish(message, isAnswered ? (code) => this.#onAnswer(letter, code) : null, nowMs);
    if (sending === 'congested') this.#isCongested = true;
    if (sending === 'too-large') {
      this.#forget(letter);
      this.#giveUp(letter, 'too-large', 'with the properties that the bridge adds, it exceeds the maximum packet size of the receiver');
    } else if (!isAnswered) this.#handOver(letter);
  }

  #onAnswer(letter: Letter, code: number): void {
    if (!this.#underWay.has(letter)) return;
    this.#forget(letter);
    const { topic } = letter.message;
    this.#blame.onAnswered({ topic, packetId: letter.packetId });
    const isLater = TRY_LATER.has(code) && !(code === UNCLEAR && this.#isUnclearForGood(topic));
    if (isLater) this.#keep(letter);
    else {
      if (code < FAILED_FROM) this.#taken += 1;
      if (code < FAILED_FROM) this.#handOver(letter);
      else this.#giveUp(letter, 'refused', `the receiver refused it with code ${code}`);
      this.#letPass(letter);
    }
    this.#work();
  }

  #forget(letter: Letter): void {
    this.#underWay.delete(letter);
    if (this.#alone === letter) this.#alone = null;
    this.#unproven = null; // What was sent before was read before.
  }

  #handOver(letter: Letter): void {
    this.#bytes -= letter.message.payload.length;
    this.#options.onTaken(letter);
  }

  #giveUp(letter: Letter, why: GivenUp, words: string): void {
    this.#letGo(letter);
    this.#bytes -= letter.message.payload.length;
    this.#options.onGivenUp(letter, why, words);
  }

  #isUnclearForGood(topic: string): boolean {
    const held = this.#held.get(topic);
    return !this.#options.isToUs && held !== undefined && held.refusals >= UNCLEAR_REFUSALS_MAX && this.#taken > held.takenBefore;
  }

  /** Refused for now. */
  #keep(letter: Letter): void {
    const nowMs = this.#options.clock.monotonicMs();
    const { pauseMsMin, pauseMsMax } = this.#options;
    const held = this.#held.get(letter.message.topic);
    if (held === undefined) {
      this.#hold(letter, pauseMsMin, nowMs);
      return;
    }
    insert(held.letters, letter);
    held.refusals += 1;
    held.pauseMs = Math.min(pauseMsMax, held.pauseMs * 2);
    held.dueMs = nowMs + held.pauseMs;
    held.tried = null;
  }

  #hold(letter: Letter, pauseMs: number, nowMs: number): void {
    const held = { letters: [letter], dueMs: nowMs + pauseMs, pauseMs, tried: null, refusals: 0, takenBefore: this.#taken };
    this.#held.set(letter.message.topic, held);
  }

  #tryAgain(held: Held): void {
    const { letters } = held;
    const [{ message, packetId, number }] = letters;
    const isAnother = letters.length > 1 && this.#blame.lacksProof({ topic: message.topic, packetId });
    held.tried = letters[isAnother ? 1 + (number % (letters.length - 1)) : 0];
    this.#queue.unshift(held.tried);
  }

  /** One was answered: those that let others go first may go now, and what waited behind it. */
  #letPass(letter: Letter): void {
    this.#letGo(letter);
    const nowMs = this.#options.clock.monotonicMs();
    for (const held of this.#held.values()) {
      const [{ message, packetId }] = held.letters;
      if (held.tried === null && this.#blame.judge({ topic: message.topic, packetId }, nowMs) === 'last') this.#tryAgain(held);
    }
  }

  /** It is no longer here: its topic is free again, unless it only spoke for it. */
  #letGo(letter: Letter): void {
    const held = this.#held.get(letter.message.topic);
    const at = held?.letters.indexOf(letter) ?? -1;
    if (held === undefined || at < 0) return;
    held.letters.splice(at, 1);
    held.tried = null;
    if (at > 0) return;
    this.#held.delete(letter.message.topic);
    this.#queue = [...held.letters, ...this.#queue];
  }
}

/** In the order in which they came. */
function insert(letters: Letter[], letter: Letter): void {
  let at = letters.length;
  while (at > 0 && letters[at - 1].number > letter.number) at -= 1;
  if (letters[at - 1] !== letter) letters.splice(at, 0, letter);
}
