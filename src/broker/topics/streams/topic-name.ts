const NAME_LENGTH_MAX = 249;
const LEGAL_STREAM_NAME = new RegExp(`^[A-Za-z0-9._-]{1,${NAME_LENGTH_MAX}}$`);

/** Names that Kafka takes for a topic, and we for a stream. */
export function isStreamName(name: string): boolean {
  return LEGAL_STREAM_NAME.test(name) && name !== '.' && name !== '..';
}

/**
 * A topic as a stream's name, so that it can be found from either side: `/` becomes `.`, and each byte beside letters, digits and `-`
 * becomes `_` and two digits (`.` is `_2E`). @returns null if that is too long.
 */
export function dottedName(topic: string): string | null {
  if (topic.length > NAME_LENGTH_MAX) return null; // No name is shorter than its topic, which may have 65,535 bytes.
  let name = '';
  for (const byte of new TextEncoder().encode(topic)) {
    const character = String.fromCharCode(byte);
    if (character === '/') name += '.';
    else if (/[A-Za-z0-9-]/.test(character)) name += character;
    else name += `_${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }
  return isStreamName(name) ? name : null;
}

/** The topic whose `dottedName` it is; null if there is none. */
export function topicOfDottedName(name: string): string | null {
  const bytes = name
    .replaceAll('.', '/')
    .replaceAll(/_([0-9A-F]{2})/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 16)));
  const topic = Buffer.from(bytes, 'latin1').toString();
  return /[+#\0]/.test(topic) || dottedName(topic) !== name ? null : topic;
}
