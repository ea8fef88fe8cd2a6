import { Packr, RESET_BUFFER_MODE } from 'msgpackr';
import { assert } from '../../../base/assert.js';
import { lengthOf } from '../../../base/byte-pieces.js';
import type { PeerMessage } from '../../../broker/topics/peer-messages.js';
import { type PackedInterest, packInterest, unpackInterest } from './packed-interest.js';

/*
  What crosses rings: a closed catalogue. Numbers are 32-bit, in the machine's order (both ends are this process).

  RUNS      a batch of runs for the subscribers of another shard (frames-batch.ts); nothing in it is encoded
  APPENDS   a batch of runs for the log groups of another shard, in the same form
  ANSWERS   the answers to the APPENDS of one turn: ranges of tickets (answer-ranges.ts), to the end of the record
  CONTROL   one PeerMessage, by msgpackr; bytes of clients stay binary inside it. The frequent kinds are arrays (PackedCall)
  BULK      a CONTROL with Kafka records or queue messages, which the receiver reads into a buffer of its pool
  ACCEPTED  from the main thread: +0 listener tag  +4... accepted descriptors, to the end of the record
  PART      a piece of a RUNS, APPENDS, CONTROL or BULK that is longer than a record of its ring; pieces of one envelope follow one another:
            +0 type of the whole  +4 bytes of the whole  +8 the piece, to the end of the record
*/
export const ENVELOPE = { runs: 1, control: 2, accepted: 3, part: 4, appends: 5, answers: 6, bulk: 7 } as const;

export const PART_TYPE = 0;
export const PART_TOTAL = 1;
export const PART_HEAD_BYTES = 8;

export const ACCEPTED_TAG = 0;
export const ACCEPTED_HEAD_BYTES = 4;

/** An envelope longer than this is our bug: the longest MQTT packet is 256 MiB, and no control message is half as long. */
export const ENVELOPE_BYTES_MAX: number = 512 * 1024 * 1024;

// Maps, not msgpackr's records: those would tie a message to the ones before it, and a replaced peer has not seen them.
const packr = new Packr({ useRecords: false });

const REQUEST = 0;
const FRONT_REQUEST = 1;
const RESPONSE = 2;
const INTEREST = 3;

/** msgpackr writes and reads an array faster than a map. Only rings carry this form; nodes exchange maps. */
type PackedCall =
  | readonly [kind: typeof REQUEST, ticket: number, body: unknown, name: string, group: number]
  | readonly [kind: typeof FRONT_REQUEST, ticket: number, body: unknown, name: string]
  | readonly [kind: typeof RESPONSE, ticket: number, body: unknown]
  | readonly [kind: typeof INTEREST, values: PackedInterest];

/** MessagePack's `bin 32` begins with this byte and a length of four bytes. */
const BINARY_MARK = 0xc6;
const BINARY_HEAD_BYTES = 5;

/**
 * @returns the pieces of the encoded message. Copy them before anything else is packed on this thread, because msgpackr reuses their memory.
 * Otherwise it would allocate a new buffer for every few batches of Kafka records, and V8 would collect the whole heap for those.
 */
export function encodeControl(message: PeerMessage): readonly Uint8Array[] {
  if (message.kind !== 'response' || message.pieces === undefined) return [packr.pack(message, RESET_BUFFER_MODE)];
  // The body is the last value, so the head of a binary value can replace the one byte of its null. That saves copying the pieces here.
  const { kind, ticket, pieces } = message;
  const head = Buffer.allocUnsafe(BINARY_HEAD_BYTES);
  head[0] = BINARY_MARK;
  head.writeUInt32BE(lengthOf(pieces), 1);
  return [packr.pack({ kind, ticket, body: null }).subarray(0, -1), head, ...pieces];
}

/** Like `encodeControl`, for another shard of this process. */
export function encodeForRing(message: PeerMessage): readonly Uint8Array[] {
  const call = packedCallOf(message);
  return call === null ? encodeControl(message) : [packr.pack(call, RESET_BUFFER_MODE)];
}

function packedCallOf(message: PeerMessage): PackedCall | null {
  if (message.kind === 'request') return [REQUEST, message.ticket, message.body, message.name, message.group];
  if (message.kind === 'front-request') return [FRONT_REQUEST, message.ticket, message.body, message.name];
  if (message.kind === 'response') return message.pieces === undefined ? [RESPONSE, message.ticket, message.body] : null;
  const values = packInterest(message);
  return values === null ? null : [INTEREST, values];
}

/** Whether the receiver releases the message's memory to its pool. Other messages may be kept, so they get memory of their exact size. */
export function isBulk(message: PeerMessage): boolean {
  if (message.kind === 'response') return message.pieces !== undefined;
  return (message.kind === 'request' || message.kind === 'front-request') && message.isBulk === true;
}

const PEER_MESSAGE_KINDS: Readonly<Record<PeerMessage['kind'], true>> = {
  'interest-add': true,
  'interest-added': true,
  'interest-remove': true,
  'shared-loads': true,
  'interest-told': true,
  'interest-batch': true,
  'durable-interest': true,
  'runs-dropped': true,
  request: true,
  'front-request': true,
  response: true,
};

/** @param bytes memory of its own, kept by the message: binary fields are views of it. */
export function decodeControl(bytes: Uint8Array): PeerMessage {
  return checked(packr.unpack(bytes));
}

/** Like `decodeControl`, for what `encodeForRing` has written. */
export function decodeFromRing(bytes: Uint8Array): PeerMessage {
  const packed: PackedCall | PeerMessage = packr.unpack(bytes);
  if ('kind' in packed) return checked(packed);
  if (packed[0] === INTEREST) return unpackInterest(packed[1]);
  const ticket = packed[1];
  const body = packed[2];
  if (packed[0] === REQUEST) return { kind: 'request', ticket, name: packed[3], group: packed[4], body };
  return packed[0] === FRONT_REQUEST ? { kind: 'front-request', ticket, name: packed[3], body } : { kind: 'response', ticket, body };
}

function checked(message: unknown): PeerMessage {
  assert(isPeerMessage(message), 'a control envelope holds a message of the catalogue');
  return message;
}

/** Both ends are of one build, so the kind tells the shape. */
function isPeerMessage(value: unknown): value is PeerMessage {
  return (
    typeof value === 'object' && value !== null && 'kind' in value && typeof value.kind === 'string' && value.kind in PEER_MESSAGE_KINDS
  );
}
