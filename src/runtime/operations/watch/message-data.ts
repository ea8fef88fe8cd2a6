import { isUtf8 } from 'node:buffer';
import type { TappedMessage } from '../../../broker/topics/observe/live-events.js';

/** A message as listeners get it, as JSON. */
export function messageData({ taps: _, payload, ...message }: TappedMessage): string {
  const isCut = payload.length < message.bytes;
  const whole = Buffer.from(payload.buffer, payload.byteOffset, isCut ? wholeCharacters(payload) : payload.length);
  return JSON.stringify({
    ...message,
    payload: isUtf8(whole) ? { text: whole.toString() } : { base64: Buffer.from(payload).toString('base64') },
    isCut,
  });
}

/** Bytes before a character that was cut in two (UTF-8: those behind its first begin with 10). */
function wholeCharacters(bytes: Uint8Array): number {
  let end = bytes.length;
  while (end > 0 && end > bytes.length - 4) {
    end -= 1;
    if ((bytes[end] & 0xc0) !== 0x80) break;
  }
  return end;
}
