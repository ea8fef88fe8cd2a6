import assert from 'node:assert/strict';
import { DEFAULT_TENANT } from '../../../../src/base/tenant-names.js';
import { Refusal } from '../../../../src/protocols/amqp/message/refusal.js';
import { encodeProperties } from '../../../../src/protocols/amqp/wire/properties.js';
import { ERROR } from '../../../../src/protocols/kafka/error-codes.js';
import { FIND_COORDINATOR, HEARTBEAT } from '../../../../src/protocols/kafka/messages/groups.js';
import { FETCH, PRODUCE } from '../../../../src/protocols/kafka/messages/records.js';
import { METADATA } from '../../../../src/protocols/kafka/messages/topics.js';
import { batchOf, fetchOf, metadataOf, produceOf } from '../../../protocols/kafka/requests.js';
import { RemotingClient } from '../../../protocols/rocketmq/remoting-client.js';
import { KafkaLink } from '../clients/kafka-link.js';
import { ProbeClient } from '../clients/probe-client.js';
import { GROUPS } from '../modes/modes.js';
import { type OutageScene, WIDE } from './outage-scene.js';

/* Requests of all four protocols, each of which concerns one lane. */

export const NAMES: readonly string[] = Array.from({ length: GROUPS }, (_, at) => `name-${at}`);
const REPORT = { number: 1, prefetch: 0, globalPrefetch: 0, isConfirming: true, isTransactional: false, unconfirmed: 0, uncommitted: 0 };
const SERVICE_NOT_AVAILABLE = 14;

function groupOfPartition({ front }: OutageScene, partition: number): number {
  return front.broker.streams.logOf(DEFAULT_TENANT, { name: WIDE }, partition)?.group ?? assert.fail('the stream exists');
}

export async function probeMqtt(scene: OutageScene): Promise<void> {
  for (const name of NAMES) {
    const [device, publisher] = [new ProbeClient(scene, scene.actor), new ProbeClient(scene, scene.actor)];
    await scene.probe(`CONNECT ${name}`, scene.homeOf(name), device.connect(name, true), [0], 0x88);
    assert.equal(await publisher.connect('', false), 0);
    await scene.probe(`PUBLISH ${name}`, scene.groupOfTopic(name), publisher.publish(name, 'probe'), [0, 0x10], 0x83);
    device.close();
    publisher.close();
  }
}

export async function probeKafka(scene: OutageScene): Promise<void> {
  const link = new KafkaLink(scene, scene.actor);
  const metadata = link.ask(METADATA, 12, metadataOf([WIDE]));
  for (const [at, key] of NAMES.entries()) {
    const [group, home] = [groupOfPartition(scene, at), scene.homeOf(key)];
    const described = metadata.then((it) => it?.topics[0].partitions[at].errorCode);
    await scene.probe(`Metadata ${at}`, group, described, [0], ERROR.leaderNotAvailable);
    const produced = link
      .ask(PRODUCE, 9, produceOf(WIDE, at, batchOf('probe')))
      .then((it) => it?.responses[0].partitionResponses[0].errorCode);
    await scene.probe(`Produce ${at}`, group, produced, [0], ERROR.leaderNotAvailable);
    const fetched = link.ask(FETCH, 12, fetchOf(WIDE, at, 0)).then((it) => it?.responses[0].partitions[0].errorCode);
    await scene.probe(`Fetch ${at}`, group, fetched, [0], ERROR.notLeaderOrFollower);
    const found = link.ask(FIND_COORDINATOR, 3, { key, keyType: 0, coordinatorKeys: [] }).then((it) => it?.errorCode);
    await scene.probe(`FindCoordinator ${key}`, home, found, [0], ERROR.coordinatorNotAvailable);
    const beat = link.ask(HEARTBEAT, 4, { groupId: key, generationId: 1, memberId: 'member' }).then((it) => it?.errorCode);
    await scene.probe(`Heartbeat ${key}`, home, beat, [ERROR.unknownMemberId], ERROR.coordinatorNotAvailable);
  }
  link.close();
}

export async function probeRocketMq(scene: OutageScene): Promise<void> {
  const client = new RemotingClient((events) => scene.machine.dial('rocketmq', { client: scene.actor, latencyMs: 0.2, ...events }));
  const probe = (what: string, group: number, response: Promise<{ readonly code: number }>): Promise<void> => {
    const code = response.then((frame) => frame.code);
    return scene.probe(what, group, code, [0], SERVICE_NOT_AVAILABLE);
  };
  const servedGroup = NAMES.map((name) => `rocket-${name}`).find((name) => !scene.isDown(scene.homeOf(name))) ?? '';
  for (const [queueId, name] of NAMES.entries()) {
    const group = groupOfPartition(scene, queueId);
    await probe(`send ${queueId}`, group, client.send(WIDE, 'probe', {}, { e: queueId }));
    await probe(`pull ${queueId}`, group, client.pull(servedGroup, WIDE, 0, { queueId }));
    await probe(`create group ${name}`, scene.homeOf(`rocket-${name}`), client.ask(200, {}, { groupName: `rocket-${name}` }));
  }
  await probe('pop from all queues', scene.homeOf(servedGroup), client.pop(servedGroup, WIDE));
  client.close();
}

export function declareQueue(scene: OutageScene, name: string): Promise<string> {
  const queue = { name, isDurable: true, isAutoDelete: false, isExclusive: false, arguments: [] };
  return scene.askAmqp((client, done) => client.declareQueue(queue, done));
}

export function publishToQueue(scene: OutageScene, routingKey: string): Promise<string> {
  return scene.askAmqp((client, done) => {
    const channel = client.openChannel(() => REPORT);
    const prepared = channel.prepare({
      exchange: '',
      routingKey,
      properties: encodeProperties({}),
      body: Buffer.from('probe'),
      sections: null,
    });
    if (prepared instanceof Refusal) done(prepared);
    else channel.publish(prepared, { onOutcome: (_number, outcome) => done(outcome), onOutcomesEnd: () => {} }, 1);
  });
}

export async function probeAmqp(scene: OutageScene, names: readonly string[]): Promise<void> {
  const { amqp, queues } = scene.front.engine;
  const events = { onDeliveries: () => {}, onEnded: () => {} };
  for (const name of names) {
    const entry = amqp.topology.view(amqp.access.vhosts.find('/')?.id ?? 0).queue(name) ?? assert.fail(`${name} is declared`);
    const group = queues.groupOf(entry.storage);
    await scene.probe(`queue.declare ${name}`, group, declareQueue(scene, name), ['ok'], 'NOT_FOUND');
    await scene.probe(`basic.publish ${name}`, group, publishToQueue(scene, name), ['accepted'], 'failed');
    const got = scene.askAmqp((client, done) => client.openChannel(() => REPORT).get(name, true, done));
    await scene.probe(`basic.get ${name}`, group, got, ['ok'], 'NOT_FOUND');
    const options = { queue: name, name, prefetch: 1, isExclusive: false, acceptsAtOnce: false, arguments: [] };
    const consumed = scene.askAmqp((client, done) => client.openChannel(() => REPORT).subscribe(options, events, done));
    await scene.probe(`basic.consume ${name}`, group, consumed, ['ok'], 'NOT_FOUND');
  }
}
