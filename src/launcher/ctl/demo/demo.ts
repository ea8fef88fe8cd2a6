import { randomBytes } from 'node:crypto';
import { Option } from 'commander';
import { USER_DELETE, USER_PUT } from '../../../admin/questions/mqtt-access.js';
import { PUBLISH } from '../../../admin/questions/mqtt-messages.js';
import { BrokerError } from '../../../base/errors.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import { EXIT } from '../../command-line.js';
import type { StatusReport } from '../../status-page.js';
import { json } from '../columns.js';
import { placeOf } from '../mqtt/subscribe.js';
import { subscribe } from '../mqtt/subscriber.js';
import { firstLine } from '../password-file.js';
import { pause } from '../terminal.js';
import { type RunCall, type Verb, verb } from '../verb.js';
import type { AmqpSide } from './amqp-side.js';
import type { KafkaSide } from './kafka-side.js';
import type { RocketMqSide } from './rocketmq-side.js';

interface DemoFlags {
  readonly user?: string;
  readonly passwordFile?: string;
}

/** The stream of topics that have no other. */
const STREAM = 'mqtt';
const KAFKA_CLOSED = 'The Kafka port is closed. With kafka.tcp.enabled = true Kafka clients read and write the same messages.';
const AMQP_CLOSED = 'The AMQP port is closed. With amqp.tcp.enabled = true the exchange amq.topic has them too.';

const ROCKETMQ_CLOSED = 'The RocketMQ port is closed. With rocketmq.broker.enabled = true its clients have them as well.';
const ARRIVAL_MS_MAX = 10_000;
const LOOK_MS = 10;

/** One thing that happened. */
interface Step {
  readonly protocol: 'MQTT' | 'Kafka' | 'AMQP' | 'RocketMQ';
  readonly text: string;
}

/** The listeners that the demo uses beside the first plain one of MQTT. */
const OTHER_LISTENERS = ['kafka.tcp', 'amqp.tcp', 'rocketmq.broker'];

export const DEMO_VERB: Verb = verb<DemoFlags>({
  verb: 'demo',
  summary: 'Send messages between MQTT, Kafka, AMQP and RocketMQ, and show each step',
  description:
    'Send messages between MQTT, Kafka, AMQP and RocketMQ, and show each step. A protocol whose port is closed is left out. ' +
    `The messages stay in the stream ${STREAM}, under a unique topic that begins with demo/. ` +
    'If clients must log in and --user is not given, a superuser is created for the duration of the command',
  args: [],
  options: [
    new Option('--user <name>', 'log in as this user'),
    new Option('--password-file <file>', 'file with the password in its first line; - reads standard input'),
  ],
  examples: ['demo', 'demo --user alice --password-file alice.password', 'demo -o json'],
  faultOf: (_args, { user, passwordFile }) =>
    (user === undefined) === (passwordFile === undefined) ? null : '--user and --password-file must be used together',
  run: async (call, _args, { user, passwordFile }) => {
    const { listeners, nodeId } = await call.node.status();
    const mqtt = listeners.find(({ url }) => url.startsWith('mqtt://'));
    const used = listeners.filter((listener) => listener === mqtt || OTHER_LISTENERS.includes(listener.name));
    const runAs = (login: Login): Promise<void> => runDemo(call, listeners, login);
    if (user !== undefined && passwordFile !== undefined) await runAs({ userName: user, password: firstLine(passwordFile) });
    else if (used.every(({ needsLogin }) => needsLogin !== true)) await runAs(null);
    else if (used.every(({ takesTemporaryUser }) => takesTemporaryUser)) await withTemporaryUser(call, `robust-ctl-demo-${nodeId}`, runAs);
    else
      throw new BrokerError('RMQ-1039', '(clients must log in, and these settings allow no temporary user)', {
        cure: 'Pass --user and --password-file',
      });
    return EXIT.ok;
  },
});

type Login = { readonly userName: string; readonly password: string } | null;

/**
 * Access to the control socket gives the right to create users. RocketMQ's clients need the password as a secret key. If the command is
 * killed, the user stays with a password that is stored nowhere else, and the next run replaces and deletes it.
 */
async function withTemporaryUser({ node }: RunCall, name: string, run: (login: Login) => Promise<void>): Promise<void> {
  const user = { tenant: DEFAULT_TENANT, name };
  const password = randomBytes(24).toString('hex');
  const fields = { password, passwordHash: null, hasSecretKey: true, isSuperuser: true, comment: 'Temporary user of robust-ctl demo' };
  await node.put(USER_PUT, { ...user, ...fields, when: 'any', expected: null });
  try {
    await run({ userName: name, password });
  } finally {
    await node.put(USER_DELETE, { ...user, expected: null });
  }
}

async function runDemo(call: RunCall, listeners: StatusReport['listeners'], login: Login): Promise<void> {
  const steps: Step[] = [];
  const tell = async (protocol: Step['protocol'], text: string): Promise<void> => {
    steps.push({ protocol, text });
    if (call.form === 'table') await call.terminal.out(`${protocol.padEnd(8)}  ${text}\n`);
  };
  const kafka = listeners.find(({ name }) => name === 'kafka.tcp');
  const amqp = listeners.find(({ name }) => name === 'amqp.tcp');
  const kafkaSide = kafka === undefined ? null : await openKafka(reachable(kafka), login);
  const amqpSide = amqp === undefined ? null : new (await import('./amqp-side.js')).AmqpSide(reachable(amqp));
  const rocketMq = listeners.find(({ name }) => name === 'rocketmq.broker');
  const rocketMqSide =
    rocketMq === undefined ? null : new (await import('./rocketmq-side.js')).RocketMqSide(reachable(rocketMq), STREAM, login);
  await show(call, { kafka: kafkaSide, amqp: amqpSide, rocketMq: rocketMqSide }, login, tell);
  if (call.form === 'json')
    await call.terminal.out(
      json({ steps, isKafkaOpen: kafka !== undefined, isAmqpOpen: amqp !== undefined, isRocketMqOpen: rocketMq !== undefined }),
    );
  else {
    if (kafka === undefined) await call.terminal.out(`${KAFKA_CLOSED}\n`);
    if (amqp === undefined) await call.terminal.out(`${AMQP_CLOSED}\n`);
    if (rocketMq === undefined) await call.terminal.out(`${ROCKETMQ_CLOSED}\n`);
  }
}

/** A side is null if its port is closed. */
interface Sides {
  readonly kafka: KafkaSide | null;
  readonly amqp: AmqpSide | null;
  readonly rocketMq: RocketMqSide | null;
}

async function show(
  call: RunCall,
  { kafka, amqp, rocketMq }: Sides,
  login: Login,
  tell: (protocol: Step['protocol'], text: string) => Promise<void>,
): Promise<void> {
  const topic = `demo/${randomBytes(4).toString('hex')}`;
  const end = new AbortController();
  const payloads: string[] = [];
  const next = async (): Promise<string> => {
    for (let waited = 0; payloads.length === 0; waited += LOOK_MS) {
      if (waited >= ARRIVAL_MS_MAX || call.terminal.signal.aborted) throw new BrokerError('RMQ-1039', `(no message arrived on ${topic})`);
      await pause(LOOK_MS, call.terminal.signal);
    }
    return payloads.shift() ?? '';
  };
  let onSubscribed = (): void => {};
  const subscribed = new Promise<void>((resolve) => {
    onSubscribed = resolve;
  });
  const subscriber = subscribe({
    ...(await placeOf(call, { port: 0 })),
    ...{ clientId: `robust-ctl-${topic.slice(5)}`, userName: login?.userName ?? null, password: login?.password ?? null },
    ...{ filters: [topic], qos: 1, signal: AbortSignal.any([end.signal, call.terminal.signal]), onSubscribed },
    onMessage: async ({ payload }) => {
      payloads.push(Buffer.from(payload).toString());
      return true;
    },
  });
  const key = topic.replace('/', '.');
  const readOverKafka = async (side: KafkaSide): Promise<number> => {
    const found = await side.find(topic);
    if (found === null) throw new BrokerError('RMQ-1039', `(the record is not in the topic ${STREAM}: another stream stores demo/#)`);
    const { partition, offset, value } = found;
    await tell('Kafka', `a consumer of the topic ${STREAM} receives "${value}": key ${topic}, partition ${partition}, offset ${offset}`);
    return partition;
  };
  const converse = async (): Promise<void> => {
    await subscribed;
    await amqp?.open(key, login);
    await rocketMq?.open();
    await tell('MQTT', `publishes "hello" to ${topic}`);
    await call.node.put(PUBLISH, {
      ...{ tenant: 'default', topic, payload: 'hello', qos: 1, retain: false, expirySeconds: 0, contentType: '', userProperties: [] },
    });
    await tell('MQTT', `a subscriber receives "${await next()}"`);
    const partition = kafka === null ? 0 : await readOverKafka(kafka);
    if (amqp !== null) {
      await tell('AMQP', `a queue that is bound to amq.topic receives "${await amqp.receive()}": routing key ${key}`);
    }
    if (rocketMq !== null) await tell('RocketMQ', await rocketMq.describeMessage(topic));
    if (amqp !== null) {
      await tell('AMQP', 'publishes "hello from AMQP" to amq.topic with this routing key');
      amqp.publish(key, 'hello from AMQP');
      await amqp.receive();
      await tell('MQTT', `the subscriber receives "${await next()}"`);
      if (kafka !== null) await readOverKafka(kafka);
    }
    if (kafka === null) return;
    await tell('Kafka', `a producer writes "hello back" with this key`);
    await kafka.write(partition, topic, 'hello back');
    await tell('MQTT', `the subscriber receives "${await next()}"`);
    if (amqp !== null) await tell('AMQP', `the queue receives "${await amqp.receive()}"`);
  };
  try {
    // The subscriber ends by itself if it is refused, or somebody interrupts.
    await Promise.race([converse(), subscriber]);
  } finally {
    end.abort();
    kafka?.close();
    amqp?.close();
    await rocketMq?.close();
  }
}

/** @throws BrokerError RMQ-1039. */
async function openKafka(place: { readonly host: string; readonly port: number }, login: Login): Promise<KafkaSide> {
  const { KafkaSide: Side } = await import('./kafka-side.js'); // Other verbs need nothing of it.
  try {
    return await Side.open(place, STREAM, login);
  } catch (error) {
    throw new BrokerError('RMQ-1039', `from ${place.host}:${place.port}: ${error instanceof Error ? error.message : ''}`, { cause: error });
  }
}

function reachable({ host, port }: { readonly host: string; readonly port: number }): { readonly host: string; readonly port: number } {
  return { host: host === '0.0.0.0' || host === '::' ? '127.0.0.1' : host, port };
}
