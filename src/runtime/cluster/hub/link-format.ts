import { checksum } from '../../../storage/checksum.js';
import { WireViolation } from '../../../wire/violation.js';
import { PACKET_BYTES_MAX } from './packet.js';

/*
  What follows the handshake on a link, in format version 1. Numbers are little-endian, and checksums are CRC-32C.

    0   length u32       of the packet; 0 is a ping
    4   checksum u32     of the packet
    8   checksum u32     of the 8 bytes before it, so that a damaged length is noticed before memory is allocated for it
    12  packet           see packet.ts
*/
const HEAD_BYTES = 12;

/** The bytes that go before a packet. */
export function headOf(packet: Uint8Array): Buffer {
  const head = Buffer.allocUnsafe(HEAD_BYTES);
  head.writeUInt32LE(packet.length, 0);
  head.writeUInt32LE(checksum(packet, 0, packet.length), 4);
  head.writeUInt32LE(checksum(head, 0, 8), 8);
  return head;
}

export const PING: Buffer = headOf(new Uint8Array(0));

/** @param isOwned the packet has a buffer of its own. Otherwise it is a view of the chunk that was read. */
export type PacketSink = (packet: Uint8Array, isOwned: boolean) => void;

/** Cuts the bytes of a connection into packets. Only a packet that spans chunks is copied. */
export class PacketReader {
  readonly #sink: PacketSink;
  readonly #head = Buffer.alloc(HEAD_BYTES);
  #headBytes = 0;
  #packet: Uint8Array | null = null;
  #packetBytes = 0;

  constructor(sink: PacketSink) {
    this.#sink = sink;
  }

  /** @throws WireViolation. */
  read(chunk: Uint8Array): void {
    const head = this.#head;
    let at = 0;
    while (at < chunk.length) {
      if (this.#packet !== null) {
        at = this.#fill(this.#packet, chunk, at);
        continue;
      }
      while (this.#headBytes < HEAD_BYTES && at < chunk.length) head[this.#headBytes++] = chunk[at++];
      if (this.#headBytes < HEAD_BYTES) return;
      this.#headBytes = 0;
      if (head.readUInt32LE(8) !== checksum(head, 0, 8)) throw new WireViolation('the header of a packet does not match its checksum');
      const length = head.readUInt32LE(0);
      if (length > PACKET_BYTES_MAX) throw new WireViolation('a packet is too long');
      if (length > chunk.length - at) {
        this.#packet = Buffer.allocUnsafeSlow(length);
        this.#packetBytes = 0;
      } else if (length > 0) {
        this.#finish(chunk.subarray(at, at + length), false);
        at += length;
      }
    }
  }

  /** @returns the offset of the first byte of the chunk that is not part of the packet. */
  #fill(packet: Uint8Array, chunk: Uint8Array, at: number): number {
    const end = Math.min(chunk.length, at + packet.length - this.#packetBytes);
    packet.set(chunk.subarray(at, end), this.#packetBytes);
    this.#packetBytes += end - at;
    if (this.#packetBytes === packet.length) {
      this.#packet = null;
      this.#finish(packet, true);
    }
    return end;
  }

  #finish(packet: Uint8Array, isOwned: boolean): void {
    if (this.#head.readUInt32LE(4) !== checksum(packet, 0, packet.length)) throw new WireViolation('a packet does not match its checksum');
    this.#sink(packet, isOwned);
  }
}
