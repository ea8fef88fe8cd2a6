import { WireViolation } from '../../../wire/violation.js';

/*
  A packet is what one thread sends to one node in one turn: frames, one behind the other. Numbers are little-endian.

    0   length u32       of the frame with its head, without the padding to a multiple of 8 that follows it
    4   thread u8        that receives it: a shard thread, MAIN_THREAD or ALL_THREADS
    5   kind u8          REPEAT, or one of cluster/frames.ts
    6   source u8        the thread that sent it
    7   is_copied u8     1 if a frame for ALL_THREADS also goes through each pipe of its source to that node
    8   from u32, to u32, incarnation u32, extra u32      as the kind says
    24  body

  A REPEAT has no body. It stands for a frame with its own head, and with the kind and body of the last frame that is no REPEAT. So
  a message for several threads of a node crosses the network once.
*/
export const FRAME_HEAD_BYTES = 24;
export const AT = { length: 0, thread: 4, kind: 5, source: 6, isCopied: 7, from: 8, to: 12, incarnation: 16, extra: 20 } as const;
export const REPEAT = 0;
export const MAIN_THREAD = 255;
export const ALL_THREADS = 254;
/** The longest MQTT packet is 256 MiB, and a packet is closed before a frame would take it beyond a few MiB. */
export const PACKET_BYTES_MAX: number = 512 * 1024 * 1024;

export function paddedLength(length: number): number {
  return Math.ceil(length / 8) * 8;
}

/** Copies bytes into a buffer of their own. The result is no `Buffer`, whose `slice` would not copy. */
export function copyOfPacket(bytes: Uint8Array): Uint8Array {
  const copy = new Uint8Array(Buffer.allocUnsafeSlow(bytes.length).buffer);
  copy.set(bytes);
  return copy;
}

/** A frame of a packet, and the frame that has its kind and body. They are the same unless it is a REPEAT. */
type FrameVisitor = (head: number, original: number, length: number) => void;

function forEachFrame(bytes: Uint8Array, view: DataView, visit: FrameVisitor): void {
  let original = -1;
  let originalLength = 0;
  for (let at = 0; at < bytes.length;) {
    const length = bytes.length - at < FRAME_HEAD_BYTES ? 0 : view.getUint32(at + AT.length, true);
    if (length < FRAME_HEAD_BYTES || paddedLength(length) > bytes.length - at) throw new WireViolation('a frame does not fit its packet');
    if (bytes[at + AT.kind] !== REPEAT) {
      original = at;
      originalLength = length;
    } else if (original < 0 || length !== FRAME_HEAD_BYTES) throw new WireViolation('a repeated frame has no original, or has a body');
    visit(at, original, originalLength);
    at += paddedLength(length);
  }
}

/**
 * Divides a packet among the threads that have a port, and replaces each REPEAT by a whole frame. Each result has a buffer of its own,
 * except that a packet which is all for one thread is returned as it is. @throws WireViolation.
 */
export function splitPacket(bytes: Uint8Array, threads: readonly number[]): Map<number, Uint8Array> {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const receiversOf = (head: number): readonly number[] => {
    const thread = bytes[head + AT.thread];
    return thread === ALL_THREADS ? threads : threads.includes(thread) ? [thread] : [];
  };
  const sizes = new Map<number, number>();
  let hasRepeats = false;
  forEachFrame(bytes, view, (head, original, length) => {
    hasRepeats ||= head !== original;
    for (const thread of receiversOf(head)) sizes.set(thread, (sizes.get(thread) ?? 0) + paddedLength(length));
  });
  const parts = new Map<number, Uint8Array>();
  for (const [thread, size] of sizes) {
    if (size > PACKET_BYTES_MAX) throw new WireViolation('the repeated frames of a packet are too long');
    if (sizes.size === 1 && size === bytes.length && !hasRepeats) return parts.set(thread, bytes);
    parts.set(thread, new Uint8Array(size));
    sizes.set(thread, 0);
  }
  forEachFrame(bytes, view, (head, original, length) => {
    for (const thread of receiversOf(head)) {
      const part = parts.get(thread) as Uint8Array;
      const at = sizes.get(thread) as number;
      part.set(bytes.subarray(original, original + length), at);
      part.set(bytes.subarray(head + AT.from, head + FRAME_HEAD_BYTES), at + AT.from);
      sizes.set(thread, at + paddedLength(length));
    }
  });
  return parts;
}
