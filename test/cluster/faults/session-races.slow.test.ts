import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { IConnectPacket } from 'mqtt-packet';
import { RawClient } from '../../clients/raw-client.js';
import { Cluster } from '../../harness/cluster.js';
import type { ClusterNode } from '../../harness/cluster-node.js';
import { networkGate } from '../../harness/network.js';
import { eventually, pass } from '../../resilience/deadline.js';
import { sizeOf } from './faults.js';

const RACES = sizeOf('CLUSTER_RACES', 40, 200);
/** So many races run at the same time. Every other round has a cut. */
const RACES_PER_ROUND = 20;
const QUEUE = ['first', 'second', 'third'];
const DEADLINE_MS = 60_000;
const RETRY_MS = 100;
/** A will that should not be published gets so long to show. */
const QUIET_MS = 1000;
const SERVER_UNAVAILABLE = 0x88;
/** DISCONNECT does not allow 0x88. */
const SERVER_SHUTTING_DOWN = 0x8b;
const DURABLE: Partial<IConnectPacket> = { clean: false, properties: { sessionExpiryInterval: 3600 } };

/** One connection that asks for a client id. It acknowledges no message, so the queue must stay whole. */
interface Contender {
  readonly will: string;
  readonly client: RawClient;
}

function isAccepted({ client }: Contender): boolean {
  return client.packets.some((packet) => packet.cmd === 'connack' && packet.reasonCode === 0);
}

/** Two nodes compete for the session of one client id. */
class Race {
  readonly clientId: string;
  readonly contenders: Contender[] = [];
  readonly #context: TestContext;

  constructor(context: TestContext, number: number) {
    this.#context = context;
    this.clientId = `racer-${number}`;
  }

  get connected(): Contender[] {
    return this.contenders.filter(({ client }) => !client.isClosed);
  }

  /** Leaves a persistent session with a queue. */
  async prepare(node: ClusterNode): Promise<void> {
    const owner = await RawClient.connect(this.#context, node.mqttUrl, { ...DURABLE, clientId: this.clientId });
    await owner.subscribe(`queues/${this.clientId}`, 1);
    owner.say({ cmd: 'disconnect' });
    await owner.closed();
    const publisher = await RawClient.connect(this.#context, node.mqttUrl);
    for (const [at, payload] of QUEUE.entries())
      assert.equal(await publisher.publish({ topic: `queues/${this.clientId}`, payload }, at + 1), 0);
    publisher.socket.destroy();
  }

  /** Sends CONNECT to all these nodes at the same moment, and waits for their verdicts. */
  async enter(...nodes: readonly ClusterNode[]): Promise<void> {
    const clients = await Promise.all(nodes.map(({ mqttUrl }) => RawClient.open(this.#context, mqttUrl)));
    for (const client of clients) {
      const will = `${this.clientId} ${this.contenders.length}`;
      this.contenders.push({ will, client });
      const fields = { clientId: this.clientId, will: { topic: 'wills', payload: Buffer.from(will), qos: 2, retain: false } } as const;
      client.say({ cmd: 'connect', protocolVersion: 5, keepalive: 0, ...DURABLE, ...fields });
    }
    for (const client of clients) await client.until(() => client.isClosed || client.count('connack') > 0, 'a verdict', DEADLINE_MS);
  }

  /** A client that was refused during an election tries again. */
  async insistAt(node: ClusterNode): Promise<void> {
    const isIn = async (): Promise<boolean> => {
      if (isAccepted(this.contenders[this.contenders.length - 1])) return true;
      await pass(RETRY_MS);
      await this.enter(node);
      return false;
    };
    await eventually(`${this.clientId} is accepted by ${node.name}`, isIn, DEADLINE_MS);
  }

  /** Waits for one survivor that has the whole queue. @returns the wills that the others are owed. */
  async settle(): Promise<string[]> {
    const isSettled = (): boolean =>
      this.connected.length === 0 || (this.connected.length === 1 && this.connected[0].client.publishes.length >= QUEUE.length);
    await eventually(`${this.clientId} has one connection, with its queue`, isSettled, DEADLINE_MS).catch((error: Error) =>
      assert.fail(`${error.message}: ${this.story}`),
    );
    assert.equal(this.connected.length, 1, this.story);
    const [{ client }] = this.connected;
    assert.ok((await client.hear('connack')).sessionPresent, this.story);
    assert.deepEqual(
      client.publishes.map(({ payload }) => String(payload)),
      QUEUE,
      this.story,
    );
    return this.contenders.filter((contender) => contender.client !== client && isAccepted(contender)).map(({ will }) => will);
  }

  get story(): string {
    const heardBy = ({ packets }: RawClient): string =>
      packets.map((it) => `${it.cmd} ${'reasonCode' in it ? it.reasonCode : ''}`).join(', ');
    return this.contenders
      .map(({ will, client }) => `${will} heard [${heardBy(client)}]${client.isClosed ? ' and was closed' : ''}`)
      .join('; ');
  }
}

/** Half of the clients are connected to the node when it is cut off. The others dial it and a node of the majority at the same moment. */
async function raceDuringCut(
  context: TestContext,
  cluster: Cluster,
  races: readonly Race[],
  lone: ClusterNode,
  other: ClusterNode,
): Promise<void> {
  const holders = races.slice(0, races.length / 2);
  await Promise.all(holders.map((race) => race.enter(lone)));
  const publisher = await RawClient.connect(context, lone.mqttUrl);
  cluster.network.cut(lone.number);
  publisher.say({ cmd: 'publish', topic: 'minority', payload: 'x', qos: 1, messageId: 1, dup: false, retain: false });
  await Promise.all(
    races.map(async (race) => {
      await (holders.includes(race) ? race.enter(other) : race.enter(lone, other));
      await race.insistAt(other);
    }),
  );
  const { reasonCode, properties } = await publisher.hear('disconnect');
  assert.equal(reasonCode, SERVER_SHUTTING_DOWN);
  assert.match(properties?.reasonString ?? '', /cannot reach a majority/, 'the minority tells its clients why it ends them');
  assert.ok(
    !publisher.packets.some((packet) => packet.cmd === 'puback' && (packet.reasonCode ?? 0) < 0x80),
    'the minority acknowledges nothing',
  );
  await assert.rejects(RawClient.connect(context, lone.mqttUrl), new RegExp(`CONNACK says ${SERVER_UNAVAILABLE}`));
  await Promise.all(races.map((race) => race.settle()));
  cluster.network.heal();
  await cluster.healthy();
}

/** Reads the wills with a persistent session, so that none is missed while a node is cut off. */
async function readWills(context: TestContext, node: ClusterNode, owed: readonly string[]): Promise<string[]> {
  const reader = await RawClient.open(context, node.mqttUrl);
  reader.onPacket = ({ cmd, messageId = 0 }) => {
    if (cmd === 'publish' || cmd === 'pubrel') reader.say({ cmd: cmd === 'publish' ? 'pubrec' : 'pubcomp', messageId });
  };
  reader.say({ cmd: 'connect', protocolVersion: 5, keepalive: 0, ...DURABLE, clientId: 'will-reader' });
  assert.equal((await reader.hear('connack')).reasonCode, 0);
  await reader.subscribe('wills', 2);
  const wills = (): string[] => reader.publishes.map(({ payload }) => String(payload));
  await reader.until(() => owed.every((will) => wills().includes(will)), `the wills ${owed.join(', ')}`, DEADLINE_MS);
  await pass(QUIET_MS);
  reader.say({ cmd: 'disconnect' });
  await reader.closed();
  return wills();
}

test(`cluster faults: ${RACES} races of two nodes for a client id, half during a cut, leave one survivor with its queue and at most one will`, async (context) => {
  const why = networkGate();
  if (why !== false) context.diagnostic(`no race has a cut: ${why}`);
  await Cluster.use(why === false ? 'network' : 'loopback', async (cluster) => {
    await cluster.startThree();
    await readWills(context, cluster.members[0], []);
    for (let round = 0; round * RACES_PER_ROUND < RACES; round += 1) {
      const [first, second, third] = [0, 1, 2].map((at) => cluster.members[(round + at) % 3]);
      const races = Array.from({ length: RACES_PER_ROUND }, (_, at) => new Race(context, round * RACES_PER_ROUND + at));
      await Promise.all(races.map((race) => race.prepare(third)));
      if (round % 2 === 1 && why === false) await raceDuringCut(context, cluster, races, first, second);
      else await Promise.all(races.map((race) => race.enter(first, second)));
      const wills = await readWills(context, third, (await Promise.all(races.map((race) => race.settle()))).flat());
      for (const race of races) {
        await race.settle();
        const published = wills.filter((will) => will.startsWith(`${race.clientId} `));
        const [survivor] = race.connected;
        assert.ok(
          published.length <= 1 && !published.includes(survivor.will),
          `the wills ${published.join(', ')} were published: ${race.story}`,
        );
        survivor.client.say({ cmd: 'disconnect' });
      }
    }
  });
});
