import { assert } from '../../../base/assert.js';
import { isMemoryGroup } from '../../../journal/placement.js';
import { frameLength } from '../../../wire/frame/frame.js';
import type { BacklogBudget } from '../flow/backlog-budget.js';
import type { Delivery, LogPlaces } from '../messages/stored-run.js';
import { handedOver, isHandedOver, isShared } from '../shared/places.js';
import { moveSlots } from './move-slots.js';
import { OutboundMemory } from './outbound-memory.js';
import { FlightPacker } from './packed-flights.js';

const PACKET_IDS = 65535;
/** V8 keeps a typed array of up to 64 bytes on its heap, so the first table needs no allocation outside it. */
const SLOTS_START = 8;
/** Every packet id has a slot of its own then. */
const SLOTS_MAX = 65536;
/** For the sake of runs that stay in one piece the table has up to so many slots for each message in flight. */
const SLOTS_PER_MESSAGE = 4;
/** From there on the order of what is in flight is numbered anew: it stays within small integers. */
const ORDER_MAX = 2 ** 30;
/** Of a message that is in no log. */
const NO_GROUP = -1;

/** A delivery in flight, as it moves from one `Outbound` to another. */
export interface InFlight {
  readonly packetId: number;
  readonly state: number;
  readonly delivery: Delivery | null;
  readonly offset: number;
  /** Where it is in the log; -1 and 0 if nowhere. */
  readonly group: number;
  readonly sequence: number;
}

/** One message of a delivery, whose frame begins at `offset`. */
export interface KeptMessage {
  readonly delivery: Delivery;
  readonly offset: number;
}

export const FREE = 0;
export const AWAITS_PUBACK = 1;
export const AWAITS_PUBREC = 2;
export const AWAITS_PUBCOMP = 3;

/** Packet ids follow one another from 1 to 65535; then comes 1 (MQTT 5 §2.2.1). */
export function nextPacketIdAfter(packetId: number): number {
  return packetId === PACKET_IDS ? 1 : packetId + 1;
}

/**
 * QoS 1 and 2 deliveries in flight to one client (MQTT 5 §4.3, §4.9), in a table whose size is a power of two. The lower bits of a packet id are
 * its slot:
 *
 *     slot     0      1      2      3      4      5    ...
 *            | 16 .   17 A   18 A   3 A    20     21          A: in flight; 20 is next
 *                                   `-- not acknowledged for long: 19 was passed over, and so will be 35
 *
 * Nothing waits for a message that the client does not acknowledge: packet ids go on around it. The table grows with what is in flight alone.
 *
 * Invariants: inFlight = slots that are not free; `memory` counts them and `deliveries`; the `clear` packet ids from `next` on have free slots.
 */
export class Outbound {
  readonly memory: OutboundMemory;
  /** By slot: packet id * 4 + state; 0: free. */
  #entries: Int32Array = new Int32Array(SLOTS_START);
  #next = 1;
  #clear = 0;
  #inFlight = 0;
  /** What is in flight lies in the last so many slots before `next`: nobody looks at the others. */
  #span = 0;
  #window: number;
  /** By slot, only where messages must survive the connection; `orders` rise with each delivery. */
  #deliveries: (Delivery | null)[] | null;
  #offsets: Int32Array | null;
  #orders: Int32Array | null;
  #opened = 0;
  /** Where messages are in the log, by slot; -1: in none. Made when the first of them is. */
  #groups: Int32Array | null = null;
  #places: Float64Array | null = null;
  /** Maps a packet id to the shared count of its record's unfinished copies. Null until a record is sent in copies. */
  #copies: Map<number, { unfinished: number }> | null = null;
  /** A message of the log is the client's. */
  onSettled: (group: number, sequence: number) => void = () => {};

  /**
   * @param window deliveries in flight at most: the client's Receive Maximum or our own limit, whichever is lower.
   * @param keepsMessages true where unacknowledged messages are sent again after a reconnect.
   * @param keptBytesMax bytes of those from which no more are opened; the last ones may pass it.
   */
  constructor(window: number, keepsMessages: boolean, keptBytesMax: number = Number.MAX_SAFE_INTEGER) {
    assert(window > 0 && window <= PACKET_IDS, 'a window is 1 to 65535');
    this.#window = window;
    this.memory = new OutboundMemory(keepsMessages, keptBytesMax);
    this.#deliveries = keepsMessages ? new Array<Delivery | null>(SLOTS_START).fill(null) : null;
    this.#offsets = keepsMessages ? new Int32Array(SLOTS_START) : null;
    this.#orders = keepsMessages ? new Int32Array(SLOTS_START) : null;
  }

  /** The client came back and announced another Receive Maximum. What is in flight beyond it stays in flight. */
  resize(window: number): void {
    assert(window > 0 && window <= PACKET_IDS, 'a window is 1 to 65535');
    this.#window = window;
  }

  chargeTo(budget: BacklogBudget | null): void {
    this.memory.chargeTo(budget, this.#inFlight, this.#deliveries ?? []);
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  get keepsMessages(): boolean {
    return this.#deliveries !== null;
  }

  /** How many deliveries may be opened before one is finished. */
  get windowLeft(): number {
    return Math.max(0, this.memory.limit(this.#window) - this.#inFlight); // A client may come back with a smaller one.
  }

  /** How many of `wanted` deliveries may be opened at once, with packet ids that follow one another. More may be possible after them. */
  room(wanted = 1): number {
    const count = Math.min(wanted, this.windowLeft);
    return count <= this.#clear ? count : this.#findRun(count);
  }

  /** Takes `count` consecutive packet ids. @returns the first. */
  open(count: number, qos: 1 | 2): number {
    assert(count > 0 && count === this.room(count), 'the caller asked for room first');
    return this.#open(count, qos);
  }

  /** Whether a message may be begun that takes this many packet ids. Only the first needs room in the window. */
  hasRoomForCopies(count: number): boolean {
    return this.windowLeft > 0 && this.#inFlight + count <= PACKET_IDS;
  }

  /** Takes a packet id, even beyond the window. The caller has asked `hasRoomForCopies`. */
  openCopy(qos: 1 | 2): number {
    if (this.#clear === 0) this.#findRun(1);
    assert(this.#clear > 0, 'a packet id is free');
    return this.#open(1, qos);
  }

  /** Notes that these ids carry the same record, which is settled when the last of them is finished. */
  joinCopies(packetIds: readonly number[]): void {
    if (packetIds.length < 2) return;
    const count = { unfinished: packetIds.length };
    this.#copies ??= new Map();
    for (const packetId of packetIds) this.#copies.set(packetId, count);
  }

  #open(count: number, qos: 1 | 2): number {
    const entries = this.#entries;
    const orders = this.#orders;
    const mask = entries.length - 1;
    const state = qos === 1 ? AWAITS_PUBACK : AWAITS_PUBREC;
    const first = this.#next;
    let packetId = first;
    if (this.#opened + count > ORDER_MAX) this.#renumber();
    for (let i = 0; i < count; i += 1) {
      entries[packetId & mask] = packetId * 4 + state;
      if (orders !== null) orders[packetId & mask] = this.#opened + i;
      packetId = nextPacketIdAfter(packetId);
    }
    this.#opened += count;
    this.#inFlight += count;
    this.memory.addSlots(count);
    this.#clear -= count;
    this.#span = Math.min(this.#span + count, SLOTS_MAX);
    this.#next = packetId;
    return first;
  }

  /** Keeps the message of an id just opened, for a resend: frame number `frame` of the run, which starts at byte `offset`. */
  keep(packetId: number, delivery: Delivery, offset: number, frame = 0): void {
    const deliveries = this.#deliveries;
    const offsets = this.#offsets;
    assert(deliveries !== null && offsets !== null, 'only sessions that outlive their connection keep messages');
    const slot = this.#slotOf(packetId);
    assert(slot >= 0, 'keep follows open');
    deliveries[slot] = delivery;
    offsets[slot] = offset;
    this.memory.keep(delivery);
    if (delivery.log !== null) this.#setPlace(slot, delivery.log.group, delivery.log.sequences[frame]);
  }

  /** `keep` for `count` frames of a delivery from `offset`, the first of them number `frame`, whose ids were opened together. */
  keepRun(firstPacketId: number, delivery: Delivery, offset: number, count: number, frame = 0): void {
    let packetId = firstPacketId;
    let position = offset;
    for (let i = 0; i < count; i += 1) {
      this.keep(packetId, delivery, position, frame + i);
      position += frameLength(delivery.run.bytes, position);
      packetId = nextPacketIdAfter(packetId);
    }
  }

  /** Where the messages of ids just opened are from, for sessions that do not keep them. */
  placeRun(firstPacketId: number, log: LogPlaces, count: number, frame = 0): void {
    let packetId = firstPacketId;
    for (let i = 0; i < count; i += 1) {
      this.place(packetId, log.group, log.sequences[frame + i]);
      packetId = nextPacketIdAfter(packetId);
    }
  }

  place(packetId: number, group: number, sequence: number): void {
    const slot = this.#slotOf(packetId);
    assert(slot >= 0, 'place follows open');
    this.#setPlace(slot, group, sequence);
  }

  /** Takes deliveries of QoS 1 back, as if they had not been begun. `visit` is told where they are from. */
  takeBack(isMeant: (place: number) => boolean, visit: (place: number, sequence: number) => void): void {
    const groups = this.#groups;
    if (groups === null || this.#places === null) return;
    for (const slot of this.#inOrder()) {
      const place = groups[slot];
      if ((this.#entries[slot] & 3) !== AWAITS_PUBACK || place < 0 || !isMeant(place)) continue;
      groups[slot] = NO_GROUP;
      this.#free(slot);
      this.memory.addSlots(-1);
      visit(place, this.#places[slot]);
    }
  }

  /** The message of an id in flight, which came from a shared queue, is the session's now. @returns where it came from; null if it is none, or was before. */
  handOver(packetId: number): { readonly place: number; readonly sequence: number } | null {
    const slot = this.#slotOf(packetId);
    const groups = this.#groups;
    if (slot < 0 || groups === null || this.#places === null) return null;
    const place = groups[slot];
    if (place < 0 || !isShared(place) || isHandedOver(place)) return null;
    groups[slot] = handedOver(place);
    return { place, sequence: this.#places[slot] };
  }

  /** The state of an id. */
  stateOf(packetId: number): number {
    const slot = this.#slotOf(packetId);
    return slot < 0 ? FREE : this.#entries[slot] & 3;
  }

  /** PUBACK (from AWAITS_PUBACK), refusing PUBREC (from AWAITS_PUBREC) or PUBCOMP. @returns how many of the `count` ids were in that state. */
  finish(firstPacketId: number, count: number, from: number): number {
    const entries = this.#entries;
    const mask = entries.length - 1;
    let finished = 0;
    let packetId = firstPacketId;
    for (let i = 0; i < count; i += 1) {
      const slot = packetId & mask;
      if (entries[slot] === packetId * 4 + from) {
        this.#free(slot);
        if (this.#groups !== null) this.#settle(slot, packetId);
        finished += 1;
      }
      packetId = nextPacketIdAfter(packetId);
    }
    this.memory.onAcknowledged(finished);
    return finished;
  }

  /** PUBREC: the message is the client's now; PUBREL follows. @returns false if the id is not in flight with QoS 2. */
  receive(packetId: number): boolean {
    const slot = this.#slotOf(packetId);
    if (slot < 0 || (this.#entries[slot] & 3) === AWAITS_PUBACK) return false;
    this.#entries[slot] = packetId * 4 + AWAITS_PUBCOMP;
    this.#drop(slot);
    return true;
  }

  /** Everything in flight in the order it was sent: what a reconnect sends again. `delivery` is null for AWAITS_PUBCOMP. */
  forEach(visit: (packetId: number, state: number, delivery: Delivery | null, offset: number) => void): void {
    for (const slot of this.#inOrder()) {
      const entry = this.#entries[slot];
      visit(entry >>> 2, entry & 3, this.#deliveries?.[slot] ?? null, this.#offsets?.[slot] ?? 0);
    }
  }

  /** Likewise, what the log has. */
  forEachPlace(visit: (packetId: number, state: number, group: number, sequence: number) => void): void {
    const groups = this.#groups;
    const places = this.#places;
    if (groups === null || places === null) return;
    for (const slot of this.#inOrder())
      if (groups[slot] >= 0) visit(this.#entries[slot] >>> 2, this.#entries[slot] & 3, groups[slot], places[slot]);
  }

  /** Lists the deliveries in flight in the order in which they were sent, as `restore` takes them. Copies are always listed. */
  list(withQos1: boolean): InFlight[] {
    const slots = this.#inOrder().filter((slot) => withQos1 || (this.#entries[slot] & 3) !== AWAITS_PUBACK || this.#isCopy(slot));
    return slots.map((slot) => {
      const group = this.#groups?.[slot] ?? NO_GROUP;
      return {
        packetId: this.#entries[slot] >>> 2,
        state: this.#entries[slot] & 3,
        delivery: this.#deliveries?.[slot] ?? null,
        offset: this.#offsets?.[slot] ?? 0,
        group,
        sequence: group < 0 ? 0 : (this.#places?.[slot] ?? 0),
      };
    });
  }

  /** Like `list`, in the layout of packed-flights.ts. @returns null if one is a copy, or is in no log on the disk. */
  pack(withQos1: boolean): Uint8Array | null {
    const groups = this.#groups;
    const places = this.#places;
    if (groups === null || places === null) return null;
    const entries = this.#entries;
    const packer = new FlightPacker(this.#inFlight);
    for (const slot of this.#inOrder()) {
      const entry = entries[slot];
      if (this.#isCopy(slot)) return null;
      if (!withQos1 && (entry & 3) === AWAITS_PUBACK) continue;
      const group = groups[slot];
      if (group < 0 || isShared(group) || isMemoryGroup(group)) return null;
      packer.add(entry >>> 2, entry & 3, group, places[slot]);
    }
    return packer.bytes;
  }

  /** The message of an id in flight, and where its frame starts; null if it is not kept. */
  keptOf(packetId: number): KeptMessage | null {
    const slot = this.#slotOf(packetId);
    if (slot < 0 || this.#deliveries === null || this.#offsets === null) return null;
    const delivery = this.#deliveries[slot];
    return delivery === null ? null : { delivery, offset: this.#offsets[slot] };
  }

  /** The id the next delivery gets, if there is room for it; with `restore` a session moves to another shard with its ids. */
  get nextPacketId(): number {
    return this.#next;
  }

  /** Takes over what another `Outbound` had in flight, in the order of `forEach`, and its next packet id; for a new one only. */
  restore(nextPacketId: number, inFlight: readonly InFlight[]): void {
    assert(this.#opened === 0, 'only a new one is restored');
    let size = SLOTS_START;
    while (new Set(inFlight.map(({ packetId }) => packetId & (size - 1))).size < inFlight.length) size *= 2; // Each has a slot of its own.
    this.#resizeTable(size);
    for (const [order, { packetId, state, delivery, offset, group, sequence }] of inFlight.entries()) {
      const slot = packetId & (size - 1);
      this.#entries[slot] = packetId * 4 + state;
      if (this.#deliveries !== null && this.#offsets !== null && this.#orders !== null) {
        this.#deliveries[slot] = delivery;
        this.#offsets[slot] = offset;
        this.#orders[slot] = order;
        if (delivery !== null) this.memory.keep(delivery);
      }
      if (group >= 0) this.#setPlace(slot, group, sequence);
    }
    const own = inFlight.filter(({ group }) => group >= 0 && !isShared(group));
    for (const copies of Map.groupBy(own, ({ group, sequence }) => `${group} ${sequence}`).values())
      this.joinCopies(copies.map(({ packetId }) => packetId));
    this.#inFlight = inFlight.length;
    this.memory.addSlots(inFlight.length);
    this.#opened = inFlight.length;
    this.#span = size;
    this.#next = nextPacketId;
  }

  #isCopy(slot: number): boolean {
    return this.#deliveries?.[slot]?.isCopy === true;
  }

  /** The slot of an id in flight; -1 if it is not. */
  #slotOf(packetId: number): number {
    const slot = packetId & (this.#entries.length - 1);
    const entry = this.#entries[slot];
    return entry !== FREE && entry >>> 2 === packetId ? slot : -1;
  }

  /** Moves on to the next `count` ids in a row that have free slots, or to the longest row there is. @returns its length, at most `count`. */
  #findRun(count: number): number {
    while (this.#entries.length < this.#inFlight + count) this.#resizeTable(this.#entries.length * 2);
    for (;;) {
      const entries = this.#entries;
      const size = entries.length;
      const countMax = Math.min(count, size - 1); // Where 1 follows 65535 a slot is left out.
      let packetId = this.#next;
      let length = 0;
      let longest = 0;
      let passed = 0;
      for (let i = 1; i <= size && longest < countMax; i += 1) {
        length = entries[packetId & (size - 1)] === FREE ? length + 1 : 0;
        if (length > longest) {
          longest = length;
          passed = i - length;
        }
        packetId = nextPacketIdAfter(packetId);
      }
      if (longest === count || size === SLOTS_MAX || size >= (this.#inFlight + count) * SLOTS_PER_MESSAGE) {
        this.#next = ((this.#next - 1 + passed) % PACKET_IDS) + 1;
        this.#span = Math.min(this.#span + passed, SLOTS_MAX);
        this.#clear = longest;
        return longest;
      }
      this.#resizeTable(size * 2);
    }
  }

  /** Slots of what is in flight, in the order in which it was sent. */
  #inOrder(): number[] {
    const entries = this.#entries;
    const mask = entries.length - 1;
    const slots: number[] = [];
    const orders = this.#orders;
    let isSorted = true;
    const reach = Math.min(this.#span + 1, entries.length); // One more: where 1 follows 65535 a slot is left out.
    for (let back = reach; back > 0 && slots.length < this.#inFlight; back -= 1) {
      const slot = (this.#next - back) & mask;
      if (entries[slot] === FREE) continue;
      if (slots.length === 0) this.#span = back;
      else if (orders !== null && orders[slot] < orders[slots[slots.length - 1]]) isSorted = false;
      slots.push(slot);
    }
    return orders === null || isSorted ? slots : slots.sort((a, b) => orders[a] - orders[b]); // They are nearly in order: what was left behind is not.
  }

  #renumber(): void {
    const slots = this.#inOrder();
    if (this.#orders !== null) for (const [order, slot] of slots.entries()) this.#orders[slot] = order;
    this.#opened = slots.length;
  }

  #free(slot: number): void {
    this.#entries[slot] = FREE;
    this.#drop(slot);
    this.#inFlight -= 1;
    if (this.#inFlight === 0) this.#span = 0;
  }

  /** The message in this slot need not be sent again. */
  #drop(slot: number): void {
    const deliveries = this.#deliveries;
    const delivery = deliveries === null ? null : deliveries[slot];
    if (deliveries === null || delivery === null) return;
    deliveries[slot] = null;
    this.memory.drop(delivery);
  }

  #setPlace(slot: number, group: number, sequence: number): void {
    const size = this.#entries.length;
    if (this.#groups === null || this.#places === null) {
      this.#groups = new Int32Array(size).fill(NO_GROUP);
      this.#places = new Float64Array(size);
    }
    this.#groups[slot] = group;
    this.#places[slot] = sequence;
  }

  /** The client has the message in this slot. */
  #settle(slot: number, packetId: number): void {
    const groups = this.#groups as Int32Array;
    const group = groups[slot];
    if (group < 0) return;
    groups[slot] = NO_GROUP;
    const copies = this.#copies?.get(packetId);
    if (copies !== undefined) {
      this.#copies?.delete(packetId);
      copies.unfinished -= 1;
      if (copies.unfinished > 0) return;
    }
    this.onSettled(group, (this.#places as Float64Array)[slot]);
  }

  #resizeTable(size: number): void {
    const old = this.#entries;
    this.#entries = moveSlots(old, old, new Int32Array(size));
    this.#span = size; // Where one packet id lay behind the other's next lap they are apart now.
    this.#deliveries &&= moveSlots(old, this.#deliveries, new Array<Delivery | null>(size).fill(null));
    this.#offsets &&= moveSlots(old, this.#offsets, new Int32Array(size));
    this.#orders &&= moveSlots(old, this.#orders, new Int32Array(size));
    this.#groups &&= moveSlots(old, this.#groups, new Int32Array(size).fill(NO_GROUP));
    this.#places &&= moveSlots(old, this.#places, new Float64Array(size));
  }
}
