import { decodeText, SHORT_TEXT_BYTES_MAX } from '../wire/text.js';

/* The MQTT topic `a/b` is the routing key `a.b` on `amq.topic`. */

export const TOPIC_EXCHANGE = 'amq.topic';
/** Has the MQTT topic where the routing key does not tell it: the topic has a dot, or is too long for a routing key. */
export const TOPIC_HEADER = 'x-mqtt-topic';

/** The result may be longer than a routing key can be. */
export function keyOfTopic(topic: string): string {
  return topic.replaceAll('/', '.');
}

/** The result may be no valid topic. */
export function topicOfKey(key: string): string {
  return key.replaceAll('.', '/');
}

/** Cuts a text to the length of a short string, between two characters. */
export function shortened(text: string): string {
  if (Buffer.byteLength(text) <= SHORT_TEXT_BYTES_MAX) return text;
  const bytes = Buffer.from(text.slice(0, SHORT_TEXT_BYTES_MAX + 1));
  let end = SHORT_TEXT_BYTES_MAX;
  while ((bytes[end] & 0xc0) === 0x80) end -= 1;
  return decodeText(bytes, 0, end);
}

/** The narrowest MQTT filter that covers a binding key. Null if no topic matches the key. */
export function filterOfBindingKey(key: string): string | null {
  const words = key.split('.');
  if (key === '' || key.startsWith('$') || words.some((word) => word !== '#' && /[+#]/.test(word))) return null;
  const rest = words.indexOf('#');
  return (rest < 0 ? words : words.slice(0, rest + 1)).map((word) => (word === '*' ? '+' : word)).join('/');
}
