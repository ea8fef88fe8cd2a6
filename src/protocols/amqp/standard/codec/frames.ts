import { WireViolation } from '../../../../wire/violation.js';
import { type Composite, fromComposite, toComposite } from './composites.js';
import { Decoder } from './decoder.js';
import type { Encoder } from './encoder.js';

/*
  AMQP 1.0 §2.3

  | size:u32 | data offset:u8 | type:u8 | channel:u16 | extended header | performative | payload |

  The size counts the whole frame. The data offset says where the performative begins, in units of four bytes.
*/

export const FRAME_HEADER_BYTES = 8;
export const AMQP_FRAME = 0;
export const SASL_FRAME = 1;

export const PROTOCOL_HEADER_BYTES = 8;
export const AMQP_HEADER: Uint8Array = Uint8Array.of(0x41, 0x4d, 0x51, 0x50, 0, 1, 0, 0);
export const SASL_HEADER: Uint8Array = Uint8Array.of(0x41, 0x4d, 0x51, 0x50, 3, 1, 0, 0);

export interface Frame {
  readonly type: number;
  readonly channel: number;
  /** Null: the empty frame that keeps a connection alive. */
  readonly performative: Composite | null;
  /** A view of the input. */
  readonly payload: Uint8Array;
}

const NO_PAYLOAD = new Uint8Array(0);

/** Decodes the frame that fills the bounds. */
export function decodeFrame(bytes: Uint8Array, from: number, to: number): Frame {
  const decoder = new Decoder(bytes, from, to);
  decoder.skip(4);
  const dataOffset = decoder.readU8() * 4;
  const type = decoder.readU8();
  const channel = decoder.readU16();
  if (dataOffset < FRAME_HEADER_BYTES) throw new WireViolation('the data offset lies within the frame header');
  decoder.skip(dataOffset - FRAME_HEADER_BYTES);
  if (decoder.remaining === 0) return { type, channel, performative: null, payload: NO_PAYLOAD };
  const performative = toComposite(decoder.readValue());
  if (performative === undefined) throw new WireViolation('the frame does not begin with a performative');
  return { type, channel, performative, payload: decoder.remaining === 0 ? NO_PAYLOAD : bytes.subarray(decoder.position, to) };
}

/** Appends a frame without its payload, which the caller sends after it. */
export function encodeFrame(encoder: Encoder, type: number, channel: number, performative: Composite | null, payloadBytes = 0): void {
  const at = encoder.length;
  encoder.u32(0);
  encoder.u8(FRAME_HEADER_BYTES / 4);
  encoder.u8(type);
  encoder.u16(channel);
  if (performative !== null) encoder.value(fromComposite(performative));
  encoder.setU32(at, encoder.length - at + payloadBytes);
}
