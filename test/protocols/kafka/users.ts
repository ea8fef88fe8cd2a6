import assert from 'node:assert/strict';
import { USER_PUT } from '../../../src/admin/questions/mqtt-access.js';
import { SASL_AUTHENTICATE, SASL_HANDSHAKE } from '../../../src/protocols/kafka/messages/connection.js';
import type { RunningNode } from '../../../src/runtime/main/node.js';
import { Operator } from '../../auth/operator.js';
import { listenerOf } from '../../runtime/listener-rig.js';
import { sharedNode } from '../../runtime/shared-node.js';
import { KafkaClient } from './kafka-client.js';

const KAFKA = ['runtime.shards=3', 'kafka.tcp.enabled=true', 'kafka.tcp.port=0'];

export interface Stage {
  readonly node: RunningNode;
  readonly operator: Operator;
  readonly port: number;
}

/** A broker with the users alice and bob, whose passwords are `secret`. It admits anonymous clients too, unless `more` says otherwise. */
export async function withUsers(...more: readonly string[]): Promise<Stage> {
  const node = await sharedNode(...KAFKA, 'auth.anonymous=true', ...more);
  const operator = new Operator(node);
  for (const name of ['alice', 'bob']) await operator.ask(USER_PUT, { name, password: 'secret' });
  return { node, operator, port: listenerOf(node, 'kafka.tcp').port };
}

export function plain(user: string, password: string): Buffer {
  return Buffer.from(`\0${user}\0${password}`);
}

/** The error of the last answer. */
export async function login(client: KafkaClient, user: string, password = 'secret'): Promise<number> {
  assert.equal((await client.ask(SASL_HANDSHAKE, 1, { mechanism: 'PLAIN' })).errorCode, 0);
  return (await client.ask(SASL_AUTHENTICATE, 2, { authBytes: plain(user, password) })).errorCode;
}

export async function loggedIn(port: number, user: string): Promise<KafkaClient> {
  const client = await KafkaClient.connect(port);
  assert.equal(await login(client, user), 0);
  return client;
}
