import type { QueueName } from '../../../broker/queues/ports.js';
import type { FieldTable } from '../wire/fields.js';
import { decodeTable, encodeTable } from '../wire/tables.js';
import type { Applied } from './policies.js';
import type { BindingSpec, ExchangeSpec, OwnerId, PolicySpec, QueueEntry, QueueSpec } from './ports.js';

/*
  The table of the home. The same rows travel to the copies.

    'revision'  -> the number of row changes so far, as decimal text
    id, decimal -> one of the arrays of `Row`, as JSON

  The id of a row is the revision that created it. So ids are never used again, and a binding always comes after both of its ends.
*/
export const TABLE = 'amqp-topology';
export const REVISION_KEY = 'revision';

export const FLAG = { durable: 1, autoDelete: 2, internal: 4, toExchange: 8 } as const;

/** Arguments are field tables of AMQP 0-9-1 in Base64. `applied` is the JSON of `Applied`. */
export type Row =
  | readonly [kind: 'x', vhostId: number, name: string, flags: number, args: string, applied: string, type: string]
  | readonly [
      kind: 'q',
      vhostId: number,
      name: string,
      flags: number,
      args: string,
      applied: string,
      owner: OwnerId | null,
      by: string | null,
    ]
  | readonly [kind: 'b', vhostId: number, source: string, flags: number, args: string, destination: string, routingKey: string]
  | readonly [kind: 'p', vhostId: number, policy: PolicySpec];

export type NewQueue = QueueSpec & Pick<QueueEntry, 'owner' | 'declaredBy'>;

/** A row that was written, or with null one that was deleted. */
export type RowChange = readonly [id: number, row: Uint8Array | null];

const STORAGE_PREFIX = 'amqp.';
const ENCODER = new TextEncoder();
const DECODER = new TextDecoder();

/** Names that are not UTF-8 have lone surrogates (wire/text.ts). JSON keeps those, and MessagePack does not. */
export function packRow(row: Row): Uint8Array {
  return ENCODER.encode(JSON.stringify(row));
}

export function unpackRow(bytes: Uint8Array): Row {
  return JSON.parse(DECODER.decode(bytes));
}

export function readArguments(text: string): FieldTable {
  return decodeTable(Buffer.from(text, 'base64'));
}

function textOfArguments(all: FieldTable): string {
  return Buffer.from(encodeTable(all)).toString('base64');
}

export function storageOf(id: number): QueueName {
  return STORAGE_PREFIX + id.toString(36);
}

export function exchangeRow(vhostId: number, exchange: ExchangeSpec, applied: Applied): Row {
  const flags = flagsOf(exchange) | (exchange.isInternal ? FLAG.internal : 0);
  return ['x', vhostId, exchange.name, flags, textOfArguments(exchange.arguments), textOfApplied(applied), exchange.type];
}

export function queueRow(vhostId: number, queue: NewQueue, applied: Applied): Row {
  return [
    'q',
    vhostId,
    queue.name,
    flagsOf(queue),
    textOfArguments(queue.arguments),
    textOfApplied(applied),
    queue.owner,
    queue.declaredBy ?? null,
  ];
}

export function bindingRow(vhostId: number, binding: BindingSpec): Row {
  const flags = binding.destinationKind === 'exchange' ? FLAG.toExchange : 0;
  return ['b', vhostId, binding.source, flags, textOfArguments(binding.arguments), binding.destination, binding.routingKey];
}

export function policyRow(vhostId: number, policy: PolicySpec): Row {
  return ['p', vhostId, policy];
}

export function textOfPolicy({ name, isOperator, pattern, applyTo, priority, definition }: PolicySpec): string {
  return JSON.stringify({ name, isOperator, pattern, applyTo, priority, definition });
}

/** It is empty if no policy applies. */
export function textOfApplied({ policy, operatorPolicy, effectivePolicy }: Applied): string {
  return policy === null && operatorPolicy === null ? '' : JSON.stringify({ policy, operatorPolicy, effectivePolicy });
}

export function readApplied(text: string): Applied {
  return text === '' ? { policy: null, operatorPolicy: null, effectivePolicy: {} } : JSON.parse(text);
}

function flagsOf({ isDurable, isAutoDelete }: ExchangeSpec | QueueSpec): number {
  return (isDurable ? FLAG.durable : 0) | (isAutoDelete ? FLAG.autoDelete : 0);
}
