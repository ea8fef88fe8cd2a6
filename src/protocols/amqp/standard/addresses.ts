import { isShortText } from './message/fields.js';

/*
  RabbitMQ's two address formats. Version 2 is percent-encoded:

    /queues/:queue    /exchanges/:exchange    /exchanges/:exchange/:key

  Version 1 escapes only the slash, as %2F, and declares the queues that it names unless they stand under /amq/queue:

    :queue    /queue/:queue    /queue    /amq/queue/:queue    /topic/:key    /exchange/:exchange    /exchange/:exchange/:key
*/

export const MANAGEMENT_ADDRESS = '/management';

export type Address =
  | { readonly kind: 'queue'; readonly queue: string; readonly declares: boolean }
  /** A key of null is taken from the subject of each message. Only version 1 can consume from an exchange. */
  | { readonly kind: 'exchange'; readonly exchange: string; readonly key: string | null; readonly isVersion1: boolean };

export function queueAddress(queue: string): string {
  return `/queues/${encodeURIComponent(queue)}`;
}

/** Returns undefined if the text is not well encoded, or too long for a name or a routing key. Characters that are not encoded pass. */
export function decodeName(text: string): string | undefined {
  try {
    const name = text.includes('%') ? decodeURIComponent(text) : text;
    return isShortText(name) ? name : undefined;
  } catch {
    return undefined;
  }
}

/** Returns undefined for an address that is not valid. */
export function parseAddress(address: string): Address | undefined {
  if (address.startsWith('/queues/')) return toQueue(decodeName(address.slice('/queues/'.length)), false);
  if (!address.startsWith('/exchanges/')) return parseVersion1(address);
  const [exchange, ...keys] = address.slice('/exchanges/'.length).split('/', 3).map(decodeName);
  const key = keys.length === 0 ? '' : keys[0];
  if (!exchange || exchange === 'amq.default' || key === undefined || keys.length > 1) return undefined;
  return { kind: 'exchange', exchange, key, isVersion1: false };
}

function parseVersion1(address: string): Address | undefined {
  if (!address.startsWith('/')) return toQueue(unescapeSlashes(address), true);
  const [, kind, ...parts] = address.split('/', 5);
  const names = parts.flatMap((part) => unescapeSlashes(part) ?? []);
  if (names.length < parts.length) return undefined;
  if (kind === 'queue' && names.length === 0) return toExchange('', undefined);
  if (kind === 'queue' && names.length === 1) return toQueue(names[0], true);
  if (kind === 'amq' && names.length === 2 && names[0] === 'queue') return toQueue(names[1], false);
  if (kind === 'topic' && names.length === 1) return toExchange('amq.topic', names[0]);
  if (kind === 'exchange' && (names.length === 1 || names.length === 2)) return toExchange(names[0], names[1]);
  return undefined;
}

function unescapeSlashes(text: string): string | undefined {
  const name = text.replaceAll('%2F', '/');
  return isShortText(name) ? name : undefined;
}

function toQueue(queue: string | undefined, declares: boolean): Address | undefined {
  return queue ? { kind: 'queue', queue, declares } : undefined;
}

function toExchange(exchange: string, key: string | undefined): Address {
  return { kind: 'exchange', exchange, key: key || null, isVersion1: true };
}
