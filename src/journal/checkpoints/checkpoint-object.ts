import { lengthOf } from '../../base/byte-pieces.js';
import type { Random } from '../../base/random.js';
import { checksum } from '../../storage/checksum.js';
import { ObjectError, type RemoteStorage } from '../../storage/objects/ports.js';
import { WireViolation } from '../../wire/violation.js';
import { RunReader } from '../index/run-codec.js';
import { randomToken } from '../tiering/object-names.js';

/*
  What the checkpoints of log groups and of the catalogue have in common.

    name     FOLDER/HISTORY.NUMBER.TIME.RANDOM
    object   'RMQC' | version u8 | body | CRC-32C of all before it u32

  A history is one unbroken line of checkpoints, in which the highest number is the newest. The time is for operators, and tells
  which checkpoints of the catalogue are from before a hand-over of the store.
*/

const HEAD: readonly number[] = [0x52, 0x4d, 0x51, 0x43];
const VERSION = 1;
const HEAD_BYTES = HEAD.length + 1;
const CHECKSUM_BYTES = 4;
/** The storage thread does not take or read much longer objects. */
const BYTES_MAX = 128 * 2 ** 20;
const NAME = /^([a-z0-9-]+)\.(\d{16})\.(\d{13})\.[0-9a-f]{16}$/;
/** The newest checkpoint of a history, and two to fall back on. */
const KEPT = 3;

export interface CheckpointName {
  readonly name: string;
  readonly history: string;
  readonly number: number;
  readonly writtenMs: number;
}

export function newCheckpointName(folder: string, history: string, number: number, nowMs: number, random: Random): CheckpointName {
  const writtenMs = Math.floor(nowMs);
  const parts = [history, String(number).padStart(16, '0'), String(writtenMs).padStart(13, '0'), randomToken(random)];
  return { name: folder + parts.join('.'), history, number, writtenMs };
}

/** The checkpoints in a folder, the highest number first. It rejects with an ObjectError. */
export async function listCheckpoints(remote: Pick<RemoteStorage, 'list'>, folder: string): Promise<CheckpointName[]> {
  const found: CheckpointName[] = [];
  let next: string | null = null;
  do {
    const page: Awaited<ReturnType<RemoteStorage['list']>> = await remote.list(folder, next);
    for (const { name } of page.objects) {
      const match = NAME.exec(name.slice(folder.length));
      if (match !== null) found.push({ name, history: match[1], number: Number(match[2]), writtenMs: Number(match[3]) });
    }
    next = page.next;
  } while (next !== null);
  return found.sort((a, b) => b.number - a.number || b.writtenMs - a.writtenMs);
}

/**
 * Deletes the older checkpoints of the history in which `stored` was just written. It never touches a higher number or another history.
 * @param known the highest number first. @returns what is left of the history; null if the store refused a deletion.
 */
export async function deleteOlder(
  remote: Pick<RemoteStorage, 'remove'>,
  stored: CheckpointName,
  known: readonly CheckpointName[],
): Promise<CheckpointName[] | null> {
  const own = [stored, ...known.filter(({ history, number }) => history === stored.history && number <= stored.number)];
  try {
    for (const { name } of own.slice(KEPT)) await remote.remove(name);
    return own.slice(0, KEPT);
  } catch (error) {
    if (error instanceof ObjectError) return null;
    throw error;
  }
}

/** The pieces of an object with this body. @throws ObjectError if it would be too long. */
export function sealCheckpoint(body: readonly Uint8Array[]): Uint8Array[] {
  if (lengthOf(body) > BYTES_MAX) throw new ObjectError('denied', `a checkpoint may not be longer than ${BYTES_MAX / 2 ** 20} MiB`);
  const pieces = [Uint8Array.of(...HEAD, VERSION), ...body];
  const end = new Uint8Array(CHECKSUM_BYTES);
  new DataView(end.buffer).setUint32(0, checksumOf(pieces));
  return [...pieces, end];
}

export function checksumOf(pieces: readonly Uint8Array[]): number {
  return pieces.reduce((sum, piece) => checksum(piece, 0, piece.length, sum), 0);
}

/** Reads the body of a checkpoint: integers of ../index/run-codec.ts, and bytes with their length. All methods throw WireViolation. */
export class CheckpointReader {
  readonly #bytes: Buffer;
  readonly #end: number;
  readonly #reader = new RunReader();

  constructor(object: Uint8Array) {
    const bytes = Buffer.from(object.buffer, object.byteOffset, object.length);
    const end = bytes.length - CHECKSUM_BYTES;
    if (end < HEAD_BYTES || HEAD.some((byte, at) => bytes[at] !== byte) || checksum(bytes, 0, end) !== bytes.readUInt32BE(end))
      throw new WireViolation('it does not match its checksum');
    if (bytes[HEAD.length] !== VERSION) throw new WireViolation('a newer version of RobustMQ wrote it');
    this.#bytes = bytes;
    this.#end = end;
    this.#reader.reset(bytes, HEAD_BYTES, end, 0);
  }

  get isAtEnd(): boolean {
    return this.#reader.isAtEnd;
  }

  integer(): number {
    return this.#reader.readInteger();
  }

  bytes(): Buffer {
    const length = this.integer();
    const from = this.#reader.position;
    if (from + length > this.#end) throw new WireViolation('it ends within a field');
    this.#reader.position += length;
    return this.#bytes.subarray(from, from + length);
  }
}
