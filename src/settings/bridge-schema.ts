import * as z from 'zod';
import { count, duration, file, MIB, SECOND, secretFile, size } from './forms.js';
import type { Infer } from './infer.js';

/* Bridges to other MQTT brokers: [[mqtt.bridges]], each with its [[mqtt.bridges.topics]]. Durations are milliseconds. */

const topic = z.strictObject({
  direction: z
    .enum(['out', 'in', 'both'])
    .default('out')
    .describe('Direction of messages; out: from this broker to the remote one, in: the other way'),
  filter: z.string().min(1).max(65_535).describe('Topic filter, without the prefixes'),
  qos: count(1, 0, 1, 'Highest QoS of bridged messages; QoS 2 becomes 1'),
  local_prefix: z
    .string()
    .regex(/^[^+#]*$/, 'must have no wildcard')
    .default('')
    .describe('Prefix of the topics on this broker'),
  remote_prefix: z
    .string()
    .regex(/^[^+#]*$/, 'must have no wildcard')
    .default('')
    .describe('Prefix of the topics on the remote broker'),
});
export type BridgeTopicSettings = Infer<typeof topic>;

const bridge = z.strictObject({
  name: z
    .string()
    .regex(/^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/, 'must be letters, digits, . _ - (at most 63)')
    .describe('Name of the bridge'),
  url: z
    .string()
    .regex(/^mqtts?:\/\/(\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9._-]+)(:\d{1,5})?$/, 'must be mqtt://host:port or mqtts://host:port')
    .refine((url) => Number(/:(\d+)$/.exec(url)?.[1] ?? 0) <= 65_535, 'has a port above 65535')
    .describe('Address of the remote broker: mqtt://host:port or mqtts://host:port'),
  version: z
    .union([z.literal(4), z.literal(5)])
    .default(5)
    .describe('Protocol version: 4 is MQTT 3.1.1, 5 is MQTT 5'),
  client_id: z
    .string()
    .max(1024)
    .default('')
    .describe(
      'Client identifier on the remote broker; empty: robustmq-<node.id>-<name>; a bridge that begins in a cluster has the first 8 characters of its id instead of node.id',
    ),
  user: z.string().default('').describe('User name on the remote broker'),
  password: z.string().default('').describe('Password on the remote broker'),
  password_file: secretFile('password'),
  keep_alive: duration(60 * SECOND, SECOND, 65_535 * SECOND, 'Keep-alive of the connection to the remote broker'),
  ca: file('CA certificates that the remote broker is verified with (PEM file); empty: those of the system'),
  cert: file('Client certificate of the bridge (PEM file)'),
  key: file('Private key of the client certificate (PEM file)'),
  verify: z.boolean().default(true).describe('Verify the certificate of the remote broker'),
  tenant: z.string().default('default').describe('Tenant whose topics are bridged'),
  local_user: z.string().default('').describe('Local user whose access rules apply to the bridge; empty: no restrictions'),
  inflight: count(100, 1, 65_535, 'Unacknowledged QoS 1 messages in each direction'),
  queue_messages_max: count(10_000_000, 1, 2 ** 30, 'Messages that may wait for the remote broker; beyond it the oldest are dropped'),
  queue_bytes_max: size(1024 * MIB, 1, 2 ** 40, 'Bytes that may wait for the remote broker; beyond it the oldest messages are dropped'),
  reconnect_min: duration(SECOND, 100, 3600 * SECOND, 'First delay before reconnecting; it doubles'),
  reconnect_max: duration(60 * SECOND, 100, 86_400 * SECOND, 'Longest delay before reconnecting'),
  topics: z.array(topic).min(1).max(1000).describe('Topics that are bridged'),
});
export type BridgeSettings = Infer<typeof bridge>;

export const BRIDGES_SCHEMA = z.array(bridge).max(100).default([]).describe('Bridges to other MQTT brokers');

/** What is wrong with them together. */
export function faultsOfBridges(bridges: readonly BridgeSettings[]): readonly (readonly [path: string, what: string])[] {
  const faults: (readonly [string, string])[] = [];
  const names = bridges.map(({ name }) => name);
  if (new Set(names).size < names.length) faults.push(['mqtt.bridges', 'contains the same name twice']);
  for (const { name, cert, key, password, user, version } of bridges) {
    if ((cert === '') !== (key === '')) faults.push(['mqtt.bridges', `"${name}": cert and key must be set together`]);
    if (version === 4 && password !== '' && user === '')
      faults.push(['mqtt.bridges', `"${name}": MQTT 3.1.1 does not allow a password without a user`]);
  }
  return faults;
}
