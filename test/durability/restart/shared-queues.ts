import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { IPublishPacket } from 'mqtt-packet';
import { RawClient } from '../../clients/raw-client.js';
import type { Scene } from './shared-lives.js';

/* Queues of shared subscriptions when the broker is killed. */

const KEPT = { sessionExpiryInterval: 3600, receiveMaximum: 20 };
const MESSAGES = 60;

function payloadsOf(client: RawClient): number[] {
  return client.packets
    .filter((packet): packet is IPublishPacket => packet.cmd === 'publish')
    .map(({ payload }) => Number(payload.toString()))
    .sort((a, b) => a - b);
}

async function publishAll(context: TestContext, url: string, qos: 1 | 2, place: string, from: number): Promise<void> {
  const publisher = await RawClient.connect(context, url);
  const answer = qos === 1 ? 'puback' : 'pubcomp';
  publisher.onPacket = (packet) => {
    if (packet.cmd === 'pubrec') publisher.say({ cmd: 'pubrel', messageId: packet.messageId as number });
  };
  // Each shard fills its part of a member's window, so each needs some of the topics.
  for (let i = from; i < from + MESSAGES; i += 1)
    publisher.say({ cmd: 'publish', topic: `${place}/${i}`, payload: String(i), qos, messageId: i + 1, dup: false, retain: false });
  await publisher.until(() => publisher.count(answer) === MESSAGES, 'all are acknowledged');
  publisher.socket.destroy();
}

/** A client that finishes what it gets. */
async function eager(context: TestContext, url: string, clientId: string, clean = false): Promise<RawClient> {
  const client = await RawClient.open(context, url);
  client.onPacket = (packet) => {
    if (packet.cmd === 'publish' && packet.qos > 0)
      client.say({ cmd: packet.qos === 1 ? 'puback' : 'pubrec', messageId: packet.messageId as number });
    if (packet.cmd === 'pubrel') client.say({ cmd: 'pubcomp', messageId: packet.messageId as number });
  };
  client.say({ cmd: 'connect', clientId, protocolVersion: 5, clean, keepalive: 0, ...(clean ? {} : { properties: KEPT }) });
  await client.hear('connack');
  return client;
}

const ALL = Array.from({ length: MESSAGES }, (_, i) => i);

/** Who plays these needs a broker with them. */
export const DURABLE_GROUPS = 'mqtt.shared_groups=[{"group":"kept","durable":true},{"group":"$queue","durable":true}]';

export const SHARED_QUEUES: readonly Scene[] = [
  [
    'shared queues: what waited when the broker was killed waits when it is back, and what was finished does not',
    async (context, lives) => {
      const first = await eager(context, lives.url, 'worker');
      await first.subscribe('$share/g/waits/#', 1);
      await publishAll(context, lives.url, 1, 'waits', 0);
      await first.until(() => first.count('publish') === MESSAGES, 'all of them');
      first.say({ cmd: 'pingreq' });
      await first.hear('pingresp');
      first.socket.destroy();
      await publishAll(context, lives.url, 1, 'waits', MESSAGES);
      await lives.restart();
      const back = await eager(context, lives.url, 'worker');
      await back.until(() => back.count('publish') === MESSAGES, 'what had waited');
      back.say({ cmd: 'pingreq' });
      await back.hear('pingresp');
      assert.deepEqual(
        payloadsOf(back),
        ALL.map((i) => i + MESSAGES),
      );
    },
  ],
  [
    'shared queues: what members had of QoS 2 is theirs after a kill, and nobody else’s; of QoS 1 it is anybody’s',
    async (context, lives) => {
      const silent = await RawClient.connect(context, lives.url, { clientId: 'silent', clean: false, properties: KEPT });
      await silent.subscribe('$share/g/taken/#', 2);
      await publishAll(context, lives.url, 2, 'taken', 0);
      // A full window: nothing more is on its way to the one that holds it.
      await silent.until(() => silent.count('publish') === KEPT.receiveMaximum, 'a window');
      silent.say({ cmd: 'pingreq' });
      await silent.hear('pingresp');
      const its = payloadsOf(silent);
      await lives.restart();
      const other = await eager(context, lives.url, 'other');
      await other.subscribe('$share/g/taken/#', 2);
      await other.until(() => other.count('publish') === MESSAGES - its.length, 'the others');
      const back = await eager(context, lives.url, 'silent');
      await back.until(() => back.count('publish') === its.length, 'its own');
      assert.deepEqual(payloadsOf(back), its);
      assert.deepEqual(
        payloadsOf(other),
        ALL.filter((i) => !its.includes(i)),
      );
    },
  ],
  [
    'shared queues: a group that the settings call durable keeps messages without any member, over a kill',
    async (context, lives) => {
      for (const filter of ['$share/kept/kept/#', '$queue/kept/+']) {
        const passing = await RawClient.connect(context, lives.url);
        await passing.subscribe(filter, 1);
        passing.say({ cmd: 'disconnect' });
        await passing.closed();
      }
      await publishAll(context, lives.url, 1, 'kept', 0);
      await lives.restart();
      for (const filter of ['$share/kept/kept/#', '$queue/kept/+']) {
        const next = await eager(context, lives.url, `next-${filter.length}`, true);
        await next.subscribe(filter, 1);
        await next.until(() => next.count('publish') === MESSAGES, 'what nobody was there for');
        assert.deepEqual(payloadsOf(next), ALL);
        next.socket.destroy();
      }
    },
  ],
];
