import { isUtf8 } from 'node:buffer';
import { type OptionForms, parsedOption, textOption } from '../options/forms.js';
import type { NewMessage } from '../ports.js';

/* Where a source stores its messages. */

const KEY_PLACEHOLDER = `\${key}`;
/** A source stores what it has collected when it reaches this size. */
export const STORE_BYTES: number = 2 ** 20;

export interface DestinationOptions {
  readonly to_stream: string;
  readonly to_topic: string;
}

export const DESTINATION_FORMS: OptionForms<DestinationOptions> = {
  to_stream: textOption('', 'Stream that stores the messages; it is created if it is missing'),
  to_topic: parsedOption(
    '',
    `MQTT topic to publish to instead; ${KEY_PLACEHOLDER} stands for the key of the message`,
    (text) => (/[+#]|\$\{/.test(text.replaceAll(KEY_PLACEHOLDER, '')) ? null : text),
    () => `expected a topic without wildcards, and with no placeholder but ${KEY_PLACEHOLDER}`,
  ),
};

export const ONE_DESTINATION = 'give exactly one of the options to_stream and to_topic';

export function hasOneDestination({ to_stream, to_topic }: DestinationOptions): boolean {
  return (to_stream === '') !== (to_topic === '');
}

/** If the topic needs a key and there is none in UTF-8, its name is empty, which the broker refuses. */
export function destinationOf({ to_stream, to_topic }: DestinationOptions, key: Uint8Array | null): NewMessage['destination'] {
  if (to_stream !== '') return { kind: 'stream', name: to_stream };
  if (!to_topic.includes(KEY_PLACEHOLDER)) return { kind: 'topic', name: to_topic };
  if (key === null || !isUtf8(key)) return { kind: 'topic', name: '' };
  return { kind: 'topic', name: to_topic.split(KEY_PLACEHOLDER).join(Buffer.from(key).toString()) };
}
