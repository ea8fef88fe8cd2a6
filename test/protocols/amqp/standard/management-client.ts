import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import rhea, { type Message } from 'rhea';
import { pairsOf, TRUE } from '../../../../src/protocols/amqp/standard/codec/values.js';
import { RawPeer } from './raw-peer.js';

export type Requester = (
  method: string,
  path: string,
  body?: unknown,
) => Promise<{ readonly status: number; readonly body: Message['body'] }>;

/** Attaches the links for requests, with handle 0, and for responses, with handle 1. rhea cannot have two links of one name. */
export async function managementPeer(context: TestContext): Promise<RawPeer> {
  const peer = await RawPeer.open(context);
  const pair = { sndSettleMode: 1, properties: pairsOf('symbol', { paired: TRUE }) };
  await peer.attachSender(0, '/management', pair);
  await peer.attachReceiver(1, '/management', pair);
  return peer;
}

export async function requester(context: TestContext): Promise<Requester> {
  const peer = await managementPeer(context);
  peer.credit(1, 0, 1000);
  return async (method, path, body = null) => {
    const id = `request-${peer.nextDeliveryId}`;
    peer.transfer(0, rhea.message.encode({ message_id: id, to: path, subject: method, reply_to: '$me', body }), { settled: true });
    let frame = await peer.next();
    while (frame.performative?.kind === 'flow') frame = await peer.next();
    const response = rhea.message.decode(Buffer.from(frame.payload));
    assert.deepEqual([response.correlation_id, response.application_properties], [id, { 'http:response': '1.1' }]);
    return { status: Number(response.subject), body: response.body };
  };
}
