import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { IPublishPacket, Packet } from 'mqtt-packet';
import { AUTO_SUBSCRIPTIONS, TOPIC_REWRITES } from '../../../src/admin/questions/mqtt-rules.js';
import { PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { PACKET } from '../../../src/wire/frame/constants.js';
import { batchOf, produceOf } from '../../protocols/kafka/requests.js';
import { type Operation, type Outcome, type ProtocolTable, PUBLISH_RATES, type Quota, type Right } from './operation.js';
import { hasHeard, type Scene, subscribe } from './scene.js';

const WRITE: readonly Right[] = ['publish', 'write-stream'];
const READ: readonly Right[] = ['subscribe', 'read-stream'];
const STORED: readonly Quota[] = [...PUBLISH_RATES, 'storageBytes'];
const CONNECTED: readonly Quota[] = ['connections', 'sessions'];
const SUBSCRIBED: readonly Quota[] = ['subscriptions', 'consumer_byte_rate'];
const PERSISTENT = { clean: false, properties: { sessionExpiryInterval: 600 } } as const;

function outcomeOf(code: number): Outcome {
  if (code < 0x80) return 'done';
  assert.ok(code === 0x87 || code === 0x97, `reason code ${code}`);
  return code === 0x87 ? 'refused' : 'limited';
}

function publishing(variant: string, prefix: string, fields: Partial<IPublishPacket> = {}): Operation {
  return {
    request: 'PUBLISH',
    variant,
    needs: WRITE,
    limitedBy: fields.retain === true ? [...STORED, 'retained'] : STORED,
    async prepare(scene) {
      if (prefix === 'old/') await rewrite(scene);
      const client = await scene.mqtt('user');
      return async () => {
        const topic = scene.newName(prefix);
        const outcome = outcomeOf(await client.publish({ topic, ...fields }, scene.newPacketId()));
        if (outcome === 'done' && fields.retain === true) assert.ok(await scene.isRetained(topic), 'what is acknowledged is retained');
        return outcome;
      };
    },
  };
}

async function rewrite(scene: Scene): Promise<void> {
  const rule = { tenant: scene.tenant, name: 'old', filter: 'old/#', pattern: '^old/(.*)$', target: 'data/$1' };
  await scene.operator.ask(TOPIC_REWRITES.put, rule);
  await scene.settle();
}

/** @param isStored the message is published before the subscription. */
function subscribing(variant: string, filterOf: (topic: string) => string, isStored = false): Operation {
  return {
    request: 'SUBSCRIBE',
    variant,
    needs: READ,
    // Replays have a limit of their own for each session, and do not count as subscriptions.
    limitedBy: variant.includes('$replay/') ? ['consumer_byte_rate'] : SUBSCRIBED,
    async prepare(scene) {
      const topic = `${scene.newName('data/')}/x`;
      if (filterOf(topic).startsWith('old/')) await rewrite(scene);
      if (isStored) await scene.publish(topic, variant === 'retained messages');
      const client = await scene.mqtt('user');
      return async () => {
        const outcome = outcomeOf(await subscribe(scene, client, filterOf(topic)));
        if (outcome !== 'done') return outcome;
        return { send: async () => (isStored ? undefined : scene.publish(topic)), hasArrived: () => hasHeard(client, topic) };
      };
    },
  };
}

/** The client always gets in. Whether its will is published shows when it is due. */
function leavingWill(variant: string, prefix: string): Operation {
  return {
    request: 'CONNECT',
    variant,
    needs: WRITE,
    limitedBy: CONNECTED,
    async prepare(scene) {
      const topic = scene.newName('data/');
      const witness = await scene.mqtt('root');
      await subscribe(scene, witness, topic);
      const marker = scene.newName('data/');
      await subscribe(scene, witness, marker);
      return async () => {
        const { client, code } = await scene.connectMqtt('user', { will: { topic: prefix + topic, payload: 'x', qos: 1 } });
        assert.notEqual(code, 0x87);
        const send = async (): Promise<void> => {
          client.say({ cmd: 'disconnect', reasonCode: 0x04 });
          await client.closed();
          await scene.publish(prefix + marker);
          await witness.until(() => hasHeard(witness, marker), 'a later message');
        };
        return code === 0 ? { send, hasArrived: () => hasHeard(witness, topic) } : outcomeOf(code);
      };
    },
  };
}

/** A packet that needs no right: it is done if the broker answers the PINGREQ behind it. */
function harmless(request: string, packet: Packet): Operation {
  return {
    request,
    needs: [],
    async prepare(scene) {
      const client = await scene.mqtt('user');
      return async () => {
        client.say(packet);
        client.say({ cmd: 'pingreq' });
        await client.hear('pingresp');
        return 'done';
      };
    },
  };
}

/** A packet that ends the connection: DISCONNECT, and AUTH where CONNECT named no method. */
function ending(request: string, packet: Packet): Operation {
  return {
    request,
    needs: [],
    async prepare(scene) {
      const client = await scene.mqtt('user');
      return async () => {
        client.say(packet);
        await client.closed();
        return 'done';
      };
    },
  };
}

/** A filter with a wildcard is granted, and each message is checked on its way. */
const wide = (topic: string): string => topic.replace('data', '+');

const OPERATIONS: readonly Operation[] = [
  {
    request: 'CONNECT',
    needs: [],
    limitedBy: CONNECTED,
    prepare: async (scene) => async () => outcomeOf((await scene.connectMqtt('user')).code),
  },
  leavingWill('will', ''),
  leavingWill('will to $delayed/', '$delayed/1/'),
  {
    request: 'CONNECT',
    variant: 'resumed session',
    needs: READ,
    limitedBy: ['connections', 'consumer_byte_rate'],
    async prepare(scene) {
      const topic = `${scene.newName('data/')}/x`;
      const session = { ...PERSISTENT, clientId: scene.newName('away-') };
      const before = await scene.mqtt('user', session);
      await subscribe(scene, before, wide(topic));
      before.say({ cmd: 'disconnect' });
      await before.closed();
      await scene.publish(topic);
      return async () => {
        const { client, code } = await scene.connectMqtt('user', session);
        return code === 0 ? { send: async () => {}, hasArrived: () => hasHeard(client, topic) } : outcomeOf(code);
      };
    },
  },
  {
    request: 'CONNECT',
    variant: 'auto-subscription',
    needs: READ,
    limitedBy: [...CONNECTED, ...SUBSCRIBED],
    async prepare(scene) {
      const clientId = scene.newName('auto-');
      const topic = `data/${clientId}/auto`;
      return async () => {
        const rule = { tenant: scene.tenant, name: 'auto' };
        await scene.operator.ask(AUTO_SUBSCRIPTIONS.put, { ...rule, filter: '+/${clientid}/auto' });
        await scene.settle();
        const { client, code } = await scene.connectMqtt('user', { clientId });
        await scene.operator.ask(AUTO_SUBSCRIPTIONS.delete, rule);
        return code === 0 ? { send: () => scene.publish(topic), hasArrived: () => hasHeard(client, topic) } : outcomeOf(code);
      };
    },
  },
  publishing('QoS 1', 'data/'),
  publishing('QoS 2', 'data/', { qos: 2 }),
  publishing('retained', 'data/', { retain: true }),
  publishing('to $delayed/', '$delayed/600/data/'),
  publishing('rewritten topic', 'old/'),
  publishing('to the name of the stream', 't/data', { topic: 't/data' }),
  subscribing('one topic', (topic) => topic),
  subscribing('#', () => '#'),
  subscribing('rewritten filter', (topic) => topic.replace('data', 'old')),
  subscribing('retained messages', wide, true),
  subscribing('$share/', (topic) => `$share/group/${wide(topic)}`),
  subscribing('$queue/', (topic) => `$queue/${wide(topic)}`),
  subscribing('$exclusive/', (topic) => `$exclusive/${wide(topic)}`),
  subscribing('$replay/ of one topic', (topic) => `$replay/earliest/${topic}`, true),
  subscribing('$replay/ of #', () => '$replay/earliest/#', true),
  subscribing('$replay/ of the last messages', (topic) => `$replay/last/${wide(topic)}`, true),
  subscribing('$latest/ with new messages', (topic) => `$latest/${wide(topic)}`),
  subscribing('$latest/ of #', () => '$latest/#', true),
  {
    request: 'SUBSCRIBE',
    variant: 'records of Kafka producers',
    needs: READ,
    limitedBy: SUBSCRIBED,
    async prepare(scene) {
      const [client, admin] = [await scene.mqtt('user'), await scene.admin()];
      const send = async (): Promise<void> => void (await admin.ask(PRODUCE, 9, produceOf(scene.stream, 0, batchOf('x'))));
      return async () => {
        const outcome = outcomeOf(await subscribe(scene, client, '+/data'));
        return outcome === 'done' ? { send, hasArrived: () => hasHeard(client, 't/data') } : outcome;
      };
    },
  },
  harmless('UNSUBSCRIBE', { cmd: 'unsubscribe', messageId: 1, unsubscriptions: ['data/#'] }),
  harmless('PINGREQ', { cmd: 'pingreq' }),
  harmless('PUBACK', { cmd: 'puback', messageId: 1 }),
  harmless('PUBREC', { cmd: 'pubrec', messageId: 1 }),
  harmless('PUBREL', { cmd: 'pubrel', messageId: 1 }),
  harmless('PUBCOMP', { cmd: 'pubcomp', messageId: 1 }),
  ending('DISCONNECT', { cmd: 'disconnect' }),
  ending('AUTH', { cmd: 'auth', reasonCode: 0x19, properties: { authenticationMethod: 'SCRAM-SHA-256' } }),
];

const NOT_FROM_CLIENTS = ['reserved', 'connack', 'suback', 'unsuback', 'pingresp'];

/** Prefixes such as `$replay/` that the broker's source gives a meaning. `$SYS/` is upper case: its topics are ordinary ones to read. */
function specialPrefixes(): readonly string[] {
  const files = ['src/broker', 'src/protocols/mqtt'].flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).flatMap((file) => (file.endsWith('.ts') ? [join(folder, file)] : [])),
  );
  return files.flatMap((file) => readFileSync(file, 'utf8').match(/(?<=')\$[a-z]+\/(?=')/g) ?? []);
}

export const MQTT_TABLE: ProtocolTable = {
  operations: OPERATIONS,
  offered: async () => [
    ...Object.keys(PACKET).flatMap((packet) => (NOT_FROM_CLIENTS.includes(packet) ? [] : [packet.toUpperCase()])),
    ...specialPrefixes(),
  ],
};
