import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { SignJWT } from 'jose';
import type { IConnectPacket } from 'mqtt-packet';
import { USER_PUT } from '../../../src/admin/questions/mqtt-access.js';
import { RETAINED_LIST } from '../../../src/admin/questions/mqtt-retained.js';
import { TENANT_CLEAR, TENANTS } from '../../../src/admin/questions/mqtt-rules.js';
import { STREAM_CREATE } from '../../../src/admin/questions/streams.js';
import type { RunningNode } from '../../../src/runtime/main/node.js';
import { RawClient } from '../../clients/raw-client.js';
import { AmqpUser } from '../../protocols/amqp/access/amqp-user.js';
import { WITH_AMQP } from '../../protocols/amqp/connections.js';
import { KafkaClient } from '../../protocols/kafka/kafka-client.js';
import { login } from '../../protocols/kafka/users.js';
import { RocketMqStage } from '../../protocols/rocketmq/broker.js';
import type { GrpcClient } from '../../protocols/rocketmq/grpc-client.js';
import { WITH_ROCKETMQ } from '../../protocols/rocketmq/listeners.js';
import type { RemotingClient } from '../../protocols/rocketmq/remoting-client.js';
import { eventually } from '../../resilience/deadline.js';
import { listenerOf } from '../../runtime/listener-rig.js';
import { Operator } from '../operator.js';

const SECRET = 'of a test and of nothing else, 32 bytes';
const TOKENS = { name: 'tokens', type: 'jwt', algorithms: ['HS256'], secret: SECRET, superuser_claim: 'super', tenants: ['*'] };

/** Users log in with tokens, which cost no password hash. RocketMQ's clients need secret keys. */
export const SCENE_SETTINGS: readonly string[] = [
  'runtime.shards=3',
  'kafka.tcp.enabled=true',
  'kafka.tcp.port=0',
  ...WITH_AMQP,
  ...WITH_ROCKETMQ,
  'auth.anonymous=false',
  'auth.chain=tokens,users',
  `auth.sources=${JSON.stringify([TOKENS])}`,
  'mqtt.limits.on_excess=reject',
];

/** `user` is the one whose rights and quotas are tested; `root` is a superuser who sets things up. */
export type Who = 'user' | 'root';

/** A tenant of its own with the stream `t.data`, which holds the MQTT topics `data/#`. Names of all its streams begin with `t.`. */
export class Scene {
  readonly stream = 't.data';
  readonly tenant: string;
  readonly operator: Operator;
  readonly #context: TestContext;
  readonly #node: RunningNode;
  readonly #tokens: Readonly<Record<Who, string>>;
  #names = 0;
  #packetId = 0;
  #publisher: Promise<RawClient> | null = null;
  readonly #kafka: Partial<Record<Who, Promise<KafkaClient>>> = {};

  static async open(context: TestContext, node: RunningNode, tenant: string, isSuperuser: boolean): Promise<Scene> {
    const tokenOf = (who: Who, isSuper: boolean): Promise<string> =>
      new SignJWT({ super: isSuper }).setProtectedHeader({ alg: 'HS256' }).setSubject(who).sign(Buffer.from(SECRET));
    const scene = new Scene(context, node, tenant, { user: await tokenOf('user', isSuperuser), root: await tokenOf('root', true) });
    await scene.operator.ask(TENANTS.put, { name: tenant });
    for (const name of ['user', 'root'])
      await scene.operator.ask(USER_PUT, {
        tenant,
        name,
        password: SECRET,
        hasSecretKey: true,
        isSuperuser: isSuperuser || name === 'root',
      });
    await eventually('the tenant has its catch-all stream', async () => (await scene.connectMqtt('root')).code === 0);
    await scene.createStream(scene.stream, ['data/#']);
    return scene;
  }

  private constructor(context: TestContext, node: RunningNode, tenant: string, tokens: Readonly<Record<Who, string>>) {
    this.#context = context;
    this.#node = node;
    this.#tokens = tokens;
    this.tenant = tenant;
    this.operator = new Operator(node);
  }

  /** Deletes the tenant once its clients are closed. Each change of the catalogue costs time for every stream and rule that is left. */
  removeAfterTest(): void {
    this.#context.after(() => this.operator.ask(TENANT_CLEAR, { name: this.tenant }));
  }

  /** A name that was not used in this scene. */
  newName(prefix: string): string {
    this.#names += 1;
    return `${prefix}${this.#names}`;
  }

  newPacketId(): number {
    this.#packetId += 1;
    return this.#packetId;
  }

  async createStream(name: string, filters: readonly string[] = []): Promise<void> {
    await this.operator.ask(STREAM_CREATE, { tenant: this.tenant, name, partitions: 1, filters });
  }

  /** Returns when all shards know the catalogue as it is: they get its changes before a later question. */
  async settle(): Promise<void> {
    await this.#node.query({ verb: 'ask', question: 'stream-list', ask: {} });
  }

  /** @returns the client and the reason code of its CONNACK. */
  async connectMqtt(who: Who, fields: Partial<IConnectPacket> = {}): Promise<{ readonly client: RawClient; readonly code: number }> {
    const client = await RawClient.open(this.#context, listenerOf(this.#node, 'mqtt.tcp').url);
    client.onPacket = (packet) => {
      if (packet.cmd === 'publish' && packet.qos === 1) client.say({ cmd: 'puback', messageId: packet.messageId ?? 0 });
    };
    client.say({
      cmd: 'connect',
      protocolVersion: 5,
      clientId: this.newName('client-'),
      keepalive: 0,
      username: `${this.tenant}@${who}`,
      password: Buffer.from(this.#tokens[who]),
      ...fields,
    });
    return { client, code: (await client.hear('connack')).reasonCode ?? 0 };
  }

  async mqtt(who: Who, fields: Partial<IConnectPacket> = {}): Promise<RawClient> {
    const { client, code } = await this.connectMqtt(who, fields);
    assert.equal(code, 0, `${who} connects`);
    return client;
  }

  /** @returns the client and the error code of its login. */
  async connectKafka(who: Who): Promise<{ readonly client: KafkaClient; readonly code: number }> {
    const client = await KafkaClient.connect(listenerOf(this.#node, 'kafka.tcp').port);
    this.#context.after(() => client.close());
    return { client, code: await login(client, `${this.tenant}@${who}`, this.#tokens[who]) };
  }

  async kafka(who: Who): Promise<KafkaClient> {
    const { client, code } = await this.connectKafka(who);
    assert.equal(code, 0, `${who} logs in`);
    return client;
  }

  amqp(who: Who): AmqpUser {
    return new AmqpUser(this.#context, listenerOf(this.#node, 'amqp.tcp').port, `${this.tenant}@${who}`, this.#tokens[who], this.tenant);
  }

  remoting(who: Who): RemotingClient {
    return new RocketMqStage(this.#context, this.#node).remoting([`${this.tenant}@${who}`, SECRET]);
  }

  grpc(who: Who): GrpcClient {
    return new RocketMqStage(this.#context, this.#node).grpc(this.newName('client-')).sign(`${this.tenant}@${who}`, SECRET);
  }

  sharedKafka(who: Who): Promise<KafkaClient> {
    this.#kafka[who] ??= this.kafka(who);
    return this.#kafka[who];
  }

  admin(): Promise<KafkaClient> {
    return this.sharedKafka('root');
  }

  /** Publishes as root, with QoS 1. */
  async publish(topic: string, retain = false): Promise<void> {
    this.#publisher ??= this.mqtt('root');
    const code = await (await this.#publisher).publish({ topic, retain }, this.newPacketId());
    assert.ok(code < 0x80, `root publishes to ${topic}: ${code}`);
  }

  async isRetained(topic: string): Promise<boolean> {
    return (await this.operator.ask(RETAINED_LIST, { tenant: this.tenant, filter: topic })).items.length > 0;
  }
}

/** @returns the reason code of the SUBACK. */
export async function subscribe(scene: Scene, client: RawClient, topic: string): Promise<number> {
  const messageId = scene.newPacketId();
  client.say({ cmd: 'subscribe', messageId, subscriptions: [{ topic, qos: 1 }] });
  const answer = () => client.packets.find((packet) => packet.cmd === 'suback' && packet.messageId === messageId);
  await client.until(() => answer() !== undefined, 'a SUBACK');
  const suback = answer();
  return suback?.cmd === 'suback' ? Number(suback.granted[0]) : assert.fail('it is a SUBACK');
}

export function hasHeard(client: RawClient, topic: string): boolean {
  return client.publishes.some((packet) => packet.topic === topic);
}
