import type { PeerMessage } from '../../../broker/topics/peer-messages.js';

/*
  Each subscription is announced to every other shard, so a fleet that connects sends far more of these messages than of any other kind.
  On a ring they travel as one flat list with three values for each message: a code, the ticket and the filter.
*/

export type PackedInterest = readonly (number | string)[];

const CODE = { add: 0, addAfterRetained: 1, findRetained: 2, added: 3, remove: 4 } as const;
const VALUES_PER_MESSAGE = 3;
const NONE: readonly never[] = [];

/** Returns null for other kinds, and for messages that carry more: retained messages, or the members of a shared subscription. */
export function packInterest(message: PeerMessage): PackedInterest | null {
  if (message.kind !== 'interest-batch' && codeOf(message) === null) return null;
  const values: (number | string)[] = [];
  for (const one of message.kind === 'interest-batch' ? message.messages : [message]) {
    const code = codeOf(one);
    if (code === null) return null;
    values.push(code, 'ticket' in one ? one.ticket : 0, 'filter' in one ? one.filter : '');
  }
  return values;
}

export function unpackInterest(values: PackedInterest): PeerMessage {
  const messages: PeerMessage[] = [];
  for (let at = 0; at < values.length; at += VALUES_PER_MESSAGE)
    messages.push(messageOf(Number(values[at]), Number(values[at + 1]), String(values[at + 2])));
  return messages.length === 1 ? messages[0] : { kind: 'interest-batch', messages };
}

function codeOf(message: PeerMessage): number | null {
  if (message.kind === 'interest-remove') return CODE.remove;
  if (message.kind === 'interest-added') return message.retained.length + message.more.length === 0 ? CODE.added : null;
  if (message.kind !== 'interest-add' || message.members !== 0 || message.group !== 0) return null;
  if (message.awaitsRetained === true) return message.wantsRetained ? null : CODE.addAfterRetained;
  return message.wantsRetained ? CODE.findRetained : CODE.add;
}

function messageOf(code: number, ticket: number, filter: string): PeerMessage {
  if (code === CODE.remove) return { kind: 'interest-remove', filter };
  if (code === CODE.added) return { kind: 'interest-added', ticket, retained: NONE, more: NONE };
  if (code === CODE.addAfterRetained)
    return { kind: 'interest-add', ticket, filter, wantsRetained: false, members: 0, group: 0, awaitsRetained: true };
  return { kind: 'interest-add', ticket, filter, wantsRetained: code === CODE.findRetained, members: 0, group: 0 };
}
