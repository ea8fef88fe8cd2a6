import { textOfRange } from '../../../wire/frame/frame.js';
import { hasDisallowedCodePoint } from '../../../wire/utf8.js';
import { isDelayedTopic } from '../delayed/delayed-topic.js';
import { isReservedTopic } from '../names/topic-syntax.js';

const DOLLAR = 0x24;
/** The UTF-8 encoding of every non-character begins with this byte or a higher one. */
const NON_CHARACTER_LEAD = 0xef;

/** Whether clients cannot publish to a topic as usual: it is reserved for the server, is delayed, or has a non-character. */
export function isSetApart(topic: string): boolean {
  return isReservedTopic(topic) || isDelayedTopic(topic) || hasDisallowedCodePoint(topic);
}

/** The same for a topic that the transport has checked for control characters. Ordinary topics are not decoded. */
export function isSetApartBytes(topic: Uint8Array, from: number, to: number): boolean {
  let at = from;
  if (topic[from] !== DOLLAR) {
    while (at + 4 <= to && (topic[at] | topic[at + 1] | topic[at + 2] | topic[at + 3]) < 0x80) at += 4;
    while (at < to && topic[at] < NON_CHARACTER_LEAD) at += 1;
  }
  return at < to && isSetApart(textOfRange(topic, from, to));
}
