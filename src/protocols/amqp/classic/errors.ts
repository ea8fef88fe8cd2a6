import { REPLY, Refusal } from '../message/refusal.js';
import type { Method } from '../wire/methods.js';
import { clipText } from '../wire/text.js';

/** In a close, for an error that no method has caused. */
export const NO_METHOD = 0;
const SNIPPET_BYTES = 16;

/** The other errors close only their channel. */
export function closesConnection(why: Refusal): boolean {
  return REPLY[why.reply] >= REPLY.FRAME_ERROR || why.reply === 'CONNECTION_FORCED';
}

export function errorText(why: Refusal): string {
  return `${why.reply} - ${why.text}`;
}

/** @param cause the id of the method that failed. */
export function closeFields(why: Refusal, cause: number): Omit<Method<'channel.close'>, 'name'> {
  // The round trip replaces bytes of a name that are not UTF-8, because clients decode this text strictly.
  const replyText = clipText(Buffer.from(errorText(why)).toString());
  return { replyCode: REPLY[why.reply], replyText, classId: cause >>> 16, methodId: cause & 0xffff };
}

export function frameError(type: number, payload: Uint8Array, problem: string): Refusal {
  return new Refusal('FRAME_ERROR', `${frameText(type, payload)}: ${problem}`);
}

export function unexpectedFrame(type: number, payload: Uint8Array): Refusal {
  return new Refusal('UNEXPECTED_FRAME', frameText(type, payload));
}

export function unexpectedMethod(state: string): Refusal {
  return new Refusal('CHANNEL_ERROR', `unexpected method in connection state ${state}`);
}

function frameText(type: number, payload: Uint8Array): string {
  const extent = payload.length <= SNIPPET_BYTES ? 'all' : `first ${SNIPPET_BYTES}`;
  return `type ${type}, ${extent} octets = <<${payload.subarray(0, SNIPPET_BYTES).join(',')}>>`;
}
