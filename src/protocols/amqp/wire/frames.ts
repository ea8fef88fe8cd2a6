import type { FieldWriter } from './field-writer.js';

/*
  frame  => type:u8 channel:u16 size:u32 payload 0xCE                         AMQP 0-9-1 §4.2.3
  header => class:u16 weight:u16 body-size:u64 properties                     §4.2.6.1
*/

export const FRAME = { method: 1, header: 2, body: 3, heartbeat: 8 } as const;
export const FRAME_END = 0xce;
/** The bytes in front of the payload, and all bytes beside the payload. */
export const FRAME_HEAD_BYTES = 7;
export const FRAME_OVERHEAD_BYTES = 8;
/** The bytes of a content header in front of the properties. */
export const HEADER_HEAD_BYTES = 12;
export const BASIC_CLASS = 60;

/** Give the result to `endFrame` when the payload is written. */
export function beginFrame(writer: FieldWriter, type: number, channel: number): number {
  writer.writeU8(type);
  writer.writeU16(channel);
  return writer.beginLength();
}

export function endFrame(writer: FieldWriter, begun: number): void {
  writer.endLength(begun);
  writer.writeU8(FRAME_END);
}

/** The properties come next. */
export function beginHeaderFrame(writer: FieldWriter, channel: number, bodyBytes: number): number {
  const begun = beginFrame(writer, FRAME.header, channel);
  writer.writeU32(BASIC_CLASS << 16);
  writer.writeU64(bodyBytes);
  return begun;
}

/** These read bytes that the caller knows to be there. */
export function u16At(bytes: Uint8Array, at: number): number {
  return (bytes[at] << 8) | bytes[at + 1];
}

export function u32At(bytes: Uint8Array, at: number): number {
  return ((bytes[at] << 24) | (bytes[at + 1] << 16) | (bytes[at + 2] << 8) | bytes[at + 3]) >>> 0;
}

/** A number beyond 2^53 is rounded. */
export function u64At(bytes: Uint8Array, at: number): number {
  const high = u32At(bytes, at);
  return high === 0 ? u32At(bytes, at + 4) : high * 2 ** 32 + u32At(bytes, at + 4);
}
