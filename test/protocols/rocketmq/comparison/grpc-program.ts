import { setTimeout as sleep } from 'node:timers/promises';
import type { GrpcClient, Loose } from '../grpc-client.js';
import { ok, type RemotingClient } from '../remoting-client.js';
import { SETTLING_MS } from './remoting-program.js';
import type { Transcript } from './transcript.js';

const BAD_MESSAGES: Readonly<Record<string, readonly [system: object, more?: object]>> = {
  'no id': [{ messageId: '' }],
  'no body': [{}, { body: Buffer.alloc(0) }],
  'too large a body': [{}, { body: Buffer.alloc(4 * 2 ** 20 + 1) }],
  'a bad tag': [{ tag: 'a|b' }],
  'a blank key': [{ keys: [' '] }],
  'too long a message group': [{ messageGroup: 'g'.repeat(64) }],
  'the wrong type': [{ messageGroup: 'g', messageType: 'FIFO' }],
  'a system property': [{}, { userProperties: { TAGS: 'x' } }],
  'too many properties': [{}, { userProperties: { long: 'x'.repeat(17_000) } }],
};

export async function playGrpc(transcript: Transcript, admin: RemotingClient, connect: (id: string) => GrpcClient): Promise<void> {
  const note = (step: string, response: Promise<Loose>): Promise<Loose> => transcript.grpc(`gRPC: ${step}`, response);
  const [normal, delayed, half] = ['NORMAL', 'DELAY', 'TRANSACTION'].map((type) => `${transcript.prefix}-${type}`);
  for (const name of [normal, delayed, half]) await ok(admin.putTopic(name, 1, { attributes: `+message.type=${name.split('-')[1]}` }));
  await ok(admin.ask(200, {}, { groupName: normal }));
  await sleep(SETTLING_MS);
  const [producer, consumer] = [connect(`${normal}-producer`), connect(`${normal}-consumer`)];
  const about = { topic: { name: normal }, group: { name: normal }, endpoints: producer.endpoints };

  await note('route', producer.call('QueryRoute', about));
  await note('route of no topic', producer.call('QueryRoute', { ...about, topic: { name: `${normal}-none` } }));
  await note('route of a bad name', producer.call('QueryRoute', { ...about, topic: { name: 'a b' } }));
  await note('no client id', connect('').call('QueryRoute', about));
  await note('heartbeat before the settings', producer.call('Heartbeat', { clientType: 'PRODUCER' }));
  await note('settings of a producer', producer.announce('PRODUCER', half));
  await note('heartbeat', producer.call('Heartbeat', { clientType: 'PRODUCER' }));
  await note('send', producer.send(normal, 'first', { tag: 'red', keys: ['k1', 'k2'] }, { userProperties: { price: '7' } }));
  await note('send again', producer.send(normal, 'second'));
  for (const [fault, [system, more]] of Object.entries(BAD_MESSAGES)) await note(`send ${fault}`, producer.send(normal, 'x', system, more));
  await note('send nothing', producer.call('SendMessage', {}));

  const deliveryTimestamp = { seconds: Math.floor(Date.now() / 1000) + 600 };
  const [late] = (await note('send with a delay', producer.send(delayed, 'late', { messageType: 'DELAY', deliveryTimestamp }))).entries;
  await note('recall', producer.call('RecallMessage', { ...late, topic: { name: delayed } }));
  const [prepared] = (await note('prepare', producer.send(half, 'half', { messageType: 'TRANSACTION' }))).entries;
  await note('commit', producer.call('EndTransaction', { ...prepared, topic: { name: half }, resolution: 'COMMIT' }));
  await note('commit without an id', producer.call('EndTransaction', { topic: { name: half }, resolution: 'COMMIT' }));

  await note('settings of a consumer', consumer.announce('PUSH_CONSUMER', normal, normal));
  await note('assignment', consumer.call('QueryAssignment', about));
  await note('receive by bad SQL', consumer.receive(normal, normal, { filterExpression: { type: 'SQL', expression: '' } }));
  await note('receive for too short a time', consumer.receive(normal, normal, { invisibleDuration: { seconds: 1 } }));
  await note('receive in a bad group', consumer.receive('a b', normal));
  const [first, second] = (await note('receive', consumer.receive(normal, normal))).messages;
  await note('receive nothing', consumer.receive(normal, normal, { longPollingTimeout: { nanos: 1e8 } }));
  const longer = { invisibleDuration: { seconds: 90 } };
  const { receiptHandle } = await note('change the invisible time', consumer.settle('ChangeInvisibleDuration', normal, first, longer));
  await note('acknowledge', consumer.settle('AckMessage', normal, first, { receiptHandle }));
  await note('acknowledge with a bad handle', consumer.settle('AckMessage', normal, first, { receiptHandle: 'bad' }));
  await note('forward a dead letter', consumer.settle('ForwardMessageToDeadLetterQueue', normal, second));
  await note('pull', consumer.call('PullMessage', {}));
  await note('terminate', consumer.call('NotifyClientTermination', about));
}
