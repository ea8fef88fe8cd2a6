import type { MessagePort } from 'node:worker_threads';
import { Packr, RESET_BUFFER_MODE } from 'msgpackr';
import type { ConnectorRequests } from '../../../broker/queues/connectors/ports.js';

/*
  The port between a connector thread and a shard. Messages are packed, because a structured clone of a record would copy the whole buffer
  that the record is a part of.
*/

export interface GatewayRequests extends ConnectorRequests {
  /** Whether this node runs each of the connectors. Null: its home has no leader, and nothing should change. */
  hosts(ids: readonly string[]): readonly (boolean | null)[];
}

export type GatewayMessage = readonly [ticket: number, kind: keyof GatewayRequests, body: unknown];

const PACKR = new Packr({ useRecords: false });

/** @returns the size of the message. */
export function postPacked(port: MessagePort, message: GatewayMessage): number {
  // The result is copied at once, so the packer can use the same memory for every message.
  const bytes = new Uint8Array(PACKR.pack(message, RESET_BUFFER_MODE));
  const { length } = bytes;
  port.postMessage(bytes, [bytes.buffer]);
  return length;
}

export function onPacked(port: MessagePort, take: (message: GatewayMessage) => void): void {
  port.on('message', (bytes: Uint8Array) => take(PACKR.unpack(Buffer.from(bytes.buffer))));
}
