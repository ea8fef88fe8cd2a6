import { pack, unpack } from 'msgpackr';

/*
  A row of an outbox is a message, or a reference from which its sender can rebuild the message (format 17):

    message      [kind, content]
    reference    [kind, null, reference]
*/

/** The first byte of an array with three elements in MessagePack. */
const ARRAY_OF_THREE = 0x93;

export function packReference(kind: string, reference: unknown): Uint8Array {
  return pack([kind, null, reference]);
}

export function isReference(row: Uint8Array): boolean {
  return row[0] === ARRAY_OF_THREE;
}

export function unpackReference(row: Uint8Array): { readonly kind: string; readonly reference: unknown } {
  const [kind, , reference] = unpack(row) as [string, null, unknown];
  return { kind, reference };
}
