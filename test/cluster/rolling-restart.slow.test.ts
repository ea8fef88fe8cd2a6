import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { connect, createSecureContext, type SecureContext, type TLSSocket } from 'node:tls';
import { Kafka, logLevel } from 'kafkajs';
import { generate, type Packet, parser } from 'mqtt-packet';
import { Cluster } from '../harness/cluster.js';
import type { ClusterNode } from '../harness/cluster-node.js';
import { freePort } from '../harness/free-port.js';
import { withoutOpenssl } from '../harness/requirements.js';
import { eventually } from '../resilience/deadline.js';
import { TestAuthority } from '../runtime/test-authority.js';

const DEVICES = Number(process.env.ROLLING_DEVICES ?? 150);
const RATE = Math.min(100, Math.ceil(DEVICES / 6));
/** All devices together publish this often, and are sent as many commands. */
const MESSAGES_PER_SECOND = 20;
/** Thousands of handshakes queue up in this process on a busy machine, so a large fleet gets longer to return. */
const WILL_DELAY_SECONDS = Math.max(30, Math.ceil((3 * DEVICES) / RATE));
const DEADLINE_MS = 300_000;
const MQTT_5 = { protocolVersion: 5 } as const;
const PERSISTENT = { clean: false, properties: { sessionExpiryInterval: 3600 } };
const USE_ANOTHER_SERVER = 0x9c;

interface Fleet {
  readonly secureContext: SecureContext;
  /** The TLS ports that a load balancer would use. */
  readonly ports: number[];
  /** When devices were disconnected, and with which reason code. */
  readonly departures: { readonly atMs: number; readonly reasonCode: number | undefined }[];
  /** When devices were connected, and whether their TLS session was resumed. */
  readonly arrivals: { readonly atMs: number; readonly isResumed: boolean }[];
  readonly acknowledged: Set<string>;
  readonly received: Set<string>;
  isEnding: boolean;
}

/** An MQTT 5 client with a persistent session and a will. It reconnects at once, and keeps a TLS session for each node. */
class Device {
  /** Null while it is not connected. */
  port: number | null = null;
  readonly #name: string;
  readonly #filters: readonly string[];
  readonly #fleet: Fleet;
  readonly #sessions = new Map<number, Buffer>();
  readonly #inFlight = new Map<number, string>();
  #socket: TLSSocket | null = null;
  #attempts: number;
  #packetId = 0;
  #isSubscribed = false;

  constructor(number: number, name: string, filters: readonly string[], fleet: Fleet) {
    this.#attempts = number;
    this.#name = name;
    this.#filters = filters;
    this.#fleet = fleet;
    this.#connect();
  }

  get isReady(): boolean {
    return this.port !== null && this.#isSubscribed;
  }

  publish(topic: string, payload: string): void {
    if (this.port === null) return;
    this.#packetId = (this.#packetId % 65_535) + 1;
    this.#inFlight.set(this.#packetId, payload);
    this.#send({ cmd: 'publish', topic, payload, qos: 1, messageId: this.#packetId, dup: false, retain: false });
  }

  end(): void {
    this.#socket?.destroy();
  }

  #send(packet: Packet): void {
    this.#socket?.write(generate(packet, MQTT_5));
  }

  #connect(): void {
    const { ports, secureContext, departures } = this.#fleet;
    const port = ports[this.#attempts++ % ports.length];
    const socket = connect({ host: '127.0.0.1', port, secureContext, session: this.#sessions.get(port) }).on('error', () => {});
    let reasonCode: number | undefined;
    const packets = parser(MQTT_5).on('packet', (packet) => {
      if (packet.cmd === 'disconnect') reasonCode = packet.reasonCode;
      else this.#onPacket(packet, socket, port);
    });
    socket.on('session', (session) => this.#sessions.set(port, session)).on('data', (bytes: Buffer) => packets.parse(bytes));
    socket.on('close', () => {
      if (this.#fleet.isEnding) return;
      const wasConnected = this.port !== null;
      if (wasConnected) departures.push({ atMs: performance.now(), reasonCode });
      this.port = null;
      this.#inFlight.clear();
      setTimeout(() => this.#fleet.isEnding || this.#connect(), wasConnected ? 0 : 200);
    });
    this.#socket = socket;
    const will = { topic: `up/will/${this.#name}`, payload: Buffer.from(`will of ${this.#name}`), qos: 1 as const };
    this.#send({ cmd: 'connect', ...MQTT_5, ...PERSISTENT, clientId: this.#name, keepalive: 0, will });
  }

  #onPacket(packet: Packet, socket: TLSSocket, port: number): void {
    const { arrivals, acknowledged, received } = this.#fleet;
    if (packet.cmd === 'connack' && packet.reasonCode === 0) {
      assert.equal(packet.sessionPresent || !this.#isSubscribed, true, `${this.#name} has lost its session`);
      this.port = port;
      arrivals.push({ atMs: performance.now(), isResumed: socket.isSessionReused() });
      const subscriptions = this.#filters.map((topic) => ({ topic, qos: 1 as const }));
      if (!this.#isSubscribed) this.#send({ cmd: 'subscribe', messageId: 65_535, subscriptions });
    } else if (packet.cmd === 'suback') {
      this.#isSubscribed = true;
    } else if (packet.cmd === 'puback' && (packet.reasonCode ?? 0) < 0x80) {
      acknowledged.add(this.#inFlight.get(packet.messageId ?? 0) ?? assert.fail('a PUBACK without a PUBLISH'));
    } else if (packet.cmd === 'publish') {
      received.add(String(packet.payload));
      this.#send({ cmd: 'puback', messageId: packet.messageId ?? 0, reasonCode: 0 });
    }
  }
}

/** The ports of the brokers that a node names as the leaders of partitions. */
async function kafkaLeadersOf(node: ClusterNode): Promise<Set<number>> {
  const admin = new Kafka({ brokers: [node.kafkaAddress], logLevel: logLevel.NOTHING }).admin();
  await admin.connect();
  try {
    const { brokers } = await admin.describeCluster();
    const [{ partitions }] = (await admin.fetchTopicMetadata({ topics: ['mqtt'] })).topics;
    return new Set(brokers.filter(({ nodeId }) => partitions.some(({ leader }) => leader === nodeId)).map(({ port }) => port));
  } finally {
    await admin.disconnect();
  }
}

function peakPerSecond(events: readonly { readonly atMs: number }[]): number {
  let first = 0;
  return events.reduce((peak, { atMs }, index) => {
    while (events[first].atMs <= atMs - 1000) first += 1;
    return Math.max(peak, index - first + 1);
  }, 0);
}

test(
  `a rolling restart with ${DEVICES} TLS devices: they reconnect at the given rate, and lose nothing`,
  { skip: withoutOpenssl() },
  (context) =>
    Cluster.use('loopback', async (cluster) => {
      const authority = new TestAuthority('plant');
      authority.issue('server', '/CN=localhost');
      const ports = [await freePort(), await freePort(), await freePort()];
      const tls = ['enabled=true', `cert=${authority.path('server.pem')}`, `key=${authority.path('server.key')}`];
      await cluster.startThree(undefined, ({ number }) => [...tls, `port=${ports[number - 1]}`].map((setting) => `mqtt.tls.${setting}`));
      const secureContext = createSecureContext({ ca: authority.read('ca.pem') });
      const fleet: Fleet = {
        secureContext,
        ports: [...ports],
        departures: [],
        arrivals: [],
        acknowledged: new Set(),
        received: new Set(),
        isEnding: false,
      };
      const backend = new Device(0, 'backend', ['up/#'], fleet);
      const devices: Device[] = [];
      const areAllReady = (): boolean => backend.isReady && devices.every(({ isReady }) => isReady);
      let traffic: NodeJS.Timeout | undefined;
      try {
        for (let number = 0; number < DEVICES; number += 1) {
          devices.push(new Device(number, `dev-${number}`, [`down/dev-${number}`], fleet));
          if (number % 250 === 249 || number === DEVICES - 1) await eventually('the devices are subscribed', areAllReady, DEADLINE_MS);
        }
        let sequence = 0;
        traffic = setInterval(() => {
          sequence += 1;
          const number = (sequence * 7919) % DEVICES;
          devices[number].publish(`up/reading/dev-${number}`, `reading ${sequence}`);
          backend.publish(`down/dev-${number}`, `command ${sequence}`);
        }, 1000 / MESSAGES_PER_SECOND);

        for (const [at, node] of cluster.members.entries()) {
          const other = cluster.members[(at + 1) % ports.length];
          const connected = [backend, ...devices].filter(({ port }) => port === ports[at]).length;
          fleet.departures.length = 0;
          fleet.arrivals.length = 0;
          const beganMs = performance.now();
          await other.ask({
            verb: 'ask',
            question: 'node-evacuate',
            ask: { node: node.name, rate: RATE, willDelaySeconds: WILL_DELAY_SECONDS },
          });
          await other.ctl('node', 'evacuate', node.name, '--rate', String(RATE), '--will-delay', `${WILL_DELAY_SECONDS}s`);
          assert.deepEqual(
            await kafkaLeadersOf(other),
            new Set(cluster.members.filter((member) => member !== node).map(({ ports }) => ports.kafka)),
          );
          assert.equal(await node.stop(), 0);
          await node.start();
          await cluster.healthy();
          await eventually('all devices are connected', areAllReady, DEADLINE_MS);

          const { departures, arrivals } = fleet;
          const resumed = arrivals.filter(({ isResumed }) => isResumed).length;
          context.diagnostic(
            `${node.name}: ${arrivals.length} reconnects at a rate of ${RATE}, of which ${resumed} resumed TLS; in the busiest second ` +
              `${peakPerSecond(departures)} left and ${peakPerSecond(arrivals)} arrived`,
          );
          assert.deepEqual(
            departures.map(({ reasonCode }) => reasonCode),
            Array(connected).fill(USE_ANOTHER_SERVER),
          );
          assert.equal(arrivals.length, connected);
          // A busy test sees events late and in bunches, so the rate is counted from the start. The first tick may come at once.
          assert.deepEqual(
            arrivals.filter(({ atMs }, index) => index + 1 > (RATE * (atMs - beganMs + 100)) / 1000),
            [],
          );
        }

        await delay(1000);
        clearInterval(traffic);
        const { acknowledged, received } = fleet;
        await eventually(
          'all that was acknowledged has arrived',
          () => acknowledged.values().every((message) => received.has(message)),
          DEADLINE_MS,
        );
        assert.deepEqual(
          [...received].filter((message) => message.startsWith('will')),
          [],
        );
        assert.ok(acknowledged.size > sequence, `only ${acknowledged.size} of ${2 * sequence} messages were acknowledged`);
        context.diagnostic(`${acknowledged.size} messages were acknowledged and delivered`);
      } finally {
        clearInterval(traffic);
        fleet.isEnding = true;
        for (const device of [backend, ...devices]) device.end();
      }
    }),
);
