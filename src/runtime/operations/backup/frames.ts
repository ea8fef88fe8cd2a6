import { lengthOf } from '../../../base/byte-pieces.js';
import { BrokerError } from '../../../base/errors.js';
import { checksumOf } from '../../../journal/checkpoints/checkpoint-object.js';
import { checksum } from '../../../storage/checksum.js';

/*
  A backup is the line `RobustMQ backup 2` and then frames. Numbers are big-endian.

    0   kind u8
    1   lane u16
    3   segment u48
    9   length of the body u32
    13  CRC-32C of the body u32
    17  CRC-32C of the bytes above u32, continued from that of the previous frame
    21  body

  The chain of checksums finds frames that are missing, repeated, out of order or from another backup.

    header      JSON, see archive.ts
    catalogue   a chunk of metadata/catalogue/full-state.ts
    part        an operation of journal/replication/operation.ts; segment 0 is the lane's table
    object      name | line feed | an object of the remote store
    manifest    see manifest.ts
    end         length of the manifest's body u32, so that a reader finds the manifest from the end

    backup  =>  pass+ | manifest | end
    pass    =>  header | catalogue* | (part | object)*        only the last pass is complete

  Format 1 has one pass, no manifest and an empty end. The broker sends each pass in that format, with frames that are never stored:

    failure       why the broker gave up, as text
    interruption  the same, if another pass may succeed
    kept          the snapshot has a segment that the backup holds; with a body, it is the name of such an object
*/
const PREFIX = 'RobustMQ backup ';
export const SIGNATURE: Buffer = Buffer.from(`${PREFIX}1\n`);
export const STORED_SIGNATURE: Buffer = Buffer.from(`${PREFIX}2\n`);
const KINDS: readonly FrameKind[] = ['header', 'catalogue', 'part', 'object', 'end', 'failure', 'manifest', 'interruption', 'kept'];
const HEAD_BYTES = 21;
const END_BYTES = HEAD_BYTES + 4;
const CHAIN_AT = 17;
const BODY_BYTES_MAX = 2 ** 30;
const COMPRESSORS: Readonly<Record<string, string>> = { '1f8b': 'gzip', '28b5': 'zstd', fd37: 'xz', '425a': 'bzip2' };

export type FrameKind = 'header' | 'catalogue' | 'part' | 'object' | 'end' | 'failure' | 'manifest' | 'interruption' | 'kept';

export interface Frame {
  readonly kind: FrameKind;
  readonly lane: number;
  readonly segment: number;
  readonly head: Buffer;
  readonly body: Buffer;
  /** Where the frame is in the backup, and what it belongs to. */
  readonly place: string;
}

export function damaged(detail: string, cure?: string): BrokerError {
  return new BrokerError('RMQ-1044', `(${detail})`, cure === undefined ? {} : { cure });
}

export class FrameWriter {
  #chain = 0;

  /** @returns the head of the frame, and the pieces of its body. */
  encode(kind: FrameKind, body: readonly Uint8Array[], lane = 0, segment = 0): Uint8Array[] {
    const head = Buffer.alloc(HEAD_BYTES);
    head[0] = KINDS.indexOf(kind);
    head.writeUInt16BE(lane, 1);
    head.writeUIntBE(segment, 3, 6);
    head.writeUInt32BE(lengthOf(body), 9);
    head.writeUInt32BE(checksumOf(body), 13);
    this.#chain = checksum(head, 0, CHAIN_AT, this.#chain);
    head.writeUInt32BE(this.#chain, CHAIN_AT);
    return [head, ...body];
  }
}

/** Yields the checked frames up to and including the end. @throws BrokerError RMQ-1044, and what the source throws. */
export async function* readFrames(source: AsyncIterable<Uint8Array>): AsyncGenerator<Frame> {
  const input = new ByteInput(source);
  try {
    checkSignature(await input.take(SIGNATURE.length));
    for (let chain = 0, subject = 'the signature'; ;) {
      const at = input.position;
      const head = await input.take(HEAD_BYTES);
      if (head.length < HEAD_BYTES) throw damaged(`it is cut off at byte ${input.position}, after ${subject}`);
      chain = checksum(head, 0, CHAIN_AT, chain);
      const [kind, lane, length] = [KINDS.at(head[0]), head.readUInt16BE(1), head.readUInt32BE(9)];
      if (chain !== head.readUInt32BE(CHAIN_AT) || kind === undefined || length > BODY_BYTES_MAX)
        throw damaged(`bytes ${at} to ${input.position - 1}, after ${subject}, do not match their checksum`);
      const segment = head.readUIntBE(3, 6);
      subject = subjectOf(kind, lane, segment);
      const body = await input.take(length);
      if (body.length < length) throw damaged(`it is cut off at byte ${input.position}, in ${subject}`);
      const place = `bytes ${at} to ${input.position - 1}, in ${subject}`;
      if (checksum(body, 0, length) !== head.readUInt32BE(13)) throw damaged(`${place}, do not match their checksum`);
      yield { kind, lane, segment, head, body, place };
      if (kind === 'end') break;
    }
    if ((await input.take(1)).length > 0) throw damaged(`other data follows its end at byte ${input.position - 1}`);
  } finally {
    await input.close();
  }
}

export function endBody(manifest: Uint8Array): Buffer {
  const body = Buffer.alloc(END_BYTES - HEAD_BYTES);
  body.writeUInt32BE(manifest.length);
  return body;
}

/** @returns null unless the backup ends with an intact manifest. */
export async function readManifestBody(readTail: (length: number) => Promise<Buffer | null>): Promise<Buffer | null> {
  const bodyOf = (frame: Buffer | undefined, kind: FrameKind): Buffer | null =>
    frame?.[0] === KINDS.indexOf(kind) && frame.readUInt32BE(13) === checksum(frame, HEAD_BYTES, frame.length)
      ? frame.subarray(HEAD_BYTES)
      : null;
  const length = bodyOf((await readTail(END_BYTES)) ?? undefined, 'end')?.readUInt32BE();
  if (length === undefined || length > BODY_BYTES_MAX) return null;
  return bodyOf((await readTail(HEAD_BYTES + length + END_BYTES))?.subarray(0, -END_BYTES), 'manifest');
}

function subjectOf(kind: FrameKind, lane: number, segment: number): string {
  if (kind === 'part') return `${segment === 0 ? 'the table' : `segment ${segment}`} of lane ${lane}`;
  return kind === 'object' ? 'an object of a tiered stream' : `the ${kind}`;
}

function checkSignature(start: Buffer): void {
  if (start.equals(SIGNATURE) || start.equals(STORED_SIGNATURE)) return;
  if ([SIGNATURE, STORED_SIGNATURE].some((whole) => whole.subarray(0, start.length).equals(start)))
    throw damaged(`it is cut off at byte ${start.length}`);
  const text = start.toString('latin1');
  const compressor = COMPRESSORS[start.toString('hex', 0, 2)];
  if (compressor !== undefined)
    throw damaged(`it is compressed with ${compressor}`, `Run \`${compressor} -dc FILE | robust-server restore -\``);
  if ((text.startsWith(PREFIX) && text.endsWith('\r')) || text.startsWith('\xff\xfeR\0'))
    throw damaged('a terminal or a shell has converted it as text', 'Make the backup again, and transfer it as binary data');
  if (text.startsWith(PREFIX) && /[3-9]\n$/.test(text)) throw damaged('a newer version made it', 'Restore it with that version');
  throw damaged(`bytes 0 to ${SIGNATURE.length - 1} are not the signature of a backup`, 'Name a file that `robust-ctl backup` made');
}

/** Cuts a stream into pieces of given lengths. */
class ByteInput {
  position = 0;
  readonly #chunks: AsyncIterator<Uint8Array>;
  #rest: Uint8Array = new Uint8Array(0);

  constructor(source: AsyncIterable<Uint8Array>) {
    this.#chunks = source[Symbol.asyncIterator]();
  }

  /** The result is shorter only at the end of the stream. */
  async take(length: number): Promise<Buffer> {
    const pieces: Uint8Array[] = [];
    for (const end = this.position + length; this.position < end;) {
      if (this.#rest.length === 0) {
        const next = await this.#chunks.next();
        if (next.done === true) break;
        this.#rest = next.value;
      }
      const piece = this.#rest.subarray(0, end - this.position);
      pieces.push(piece);
      this.#rest = this.#rest.subarray(piece.length);
      this.position += piece.length;
    }
    return Buffer.concat(pieces);
  }

  async close(): Promise<void> {
    await this.#chunks.return?.();
  }
}
