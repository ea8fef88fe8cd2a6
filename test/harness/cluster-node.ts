import { execFile } from 'node:child_process';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { promisify } from 'node:util';
import mqtt from 'mqtt';
import { FREE_PORTS, PLAIN_MQTT } from '../../bench/robust-bench/free-ports.js';
import { CLUSTER_LANES, type ClusterLanes } from '../../src/admin/questions/cluster-lanes.js';
import { PATIENT_WITH_LAG } from '../clients/three-shards.js';
import { eventually } from '../resilience/deadline.js';
import { ROOT } from '../source-files.js';
import { type BrokerOptions, BrokerProcess } from './broker-process.js';
import { freePort } from './free-port.js';

export const TOKEN = 'a-token-of-the-tests';
export const DEADLINE_MS = 120_000;

export interface NodeOptions extends BrokerOptions {
  readonly name: string;
  /** From 1. It is also the number of the node's host in a `Network`. */
  readonly number: number;
  readonly host: string;
  /** With 0 for MQTT or Kafka, each start gets a new port. */
  readonly ports: { readonly mqtt: number; readonly kafka: number; readonly grpc: number };
}

/** A broker that can form a cluster: it has a name, the token, and a gRPC address that is known before it starts. */
export class ClusterNode extends BrokerProcess {
  readonly name: string;
  readonly number: number;
  readonly host: string;
  readonly ports: NodeOptions['ports'];
  readonly #clients: mqtt.MqttClient[] = [];

  constructor(options: NodeOptions) {
    const { name, number, host, ports, defaults = [...FREE_PORTS, ...PLAIN_MQTT, 'cluster.port=0'] } = options;
    const addresses = [`grpc.host=${host}`, `grpc.port=${ports.grpc}`, `mqtt.tcp.port=${ports.mqtt}`, `kafka.tcp.port=${ports.kafka}`];
    super({
      ...options,
      defaults: [PATIENT_WITH_LAG, ...defaults, ...addresses, `node.id=${name}`, `metadata.token=${TOKEN}`, 'log.format=json'],
    });
    this.name = name;
    this.number = number;
    this.host = host;
    this.ports = ports;
  }

  /** Starts a node for a test that forms its cluster itself, with `join`. The node is disposed of when the test ends. */
  static async startAlone(context: TestContext, name: string, ...settings: readonly string[]): Promise<ClusterNode> {
    const node = await ClusterNode.prepareAlone(context, name, ...settings);
    await node.start();
    return node;
  }

  /** The node does not run yet, so a test can put files into its directory. */
  static async prepareAlone(context: TestContext, name: string, ...settings: readonly string[]): Promise<ClusterNode> {
    const node = new ClusterNode({
      name,
      number: 1,
      host: '127.0.0.1',
      ports: { mqtt: 0, kafka: 0, grpc: await freePort() },
      disk: tmpdir(),
      // One shard: several nodes run on one machine, so they also keep their lanes. The tests that use `Cluster` have splits.
      settings: ['runtime.shards=1', 'cluster.split_lanes=false', ...settings], // Default off: see above.
    });
    context.after(() => node.dispose());
    return node;
  }

  get grpcAddress(): string {
    return `${this.host}:${this.ports.grpc}`;
  }

  get kafkaAddress(): string {
    return `${this.host}:${this.ports.kafka || this.portOf('kafka.tcp')}`;
  }

  get mqttUrl(): string {
    return `mqtt://${this.host}:${this.ports.mqtt || this.portOf('mqtt.tcp')}`;
  }

  override stop(timeoutMs = DEADLINE_MS): Promise<number | null> {
    return super.stop(timeoutMs);
  }

  override dispose(): Promise<void> {
    for (const client of this.#clients) client.end(true);
    return super.dispose();
  }

  /** Like `ctlAt`, with the end of the node's log in the error. */
  ctl(...words: readonly string[]): Promise<string> {
    return ctlAt(this.dataPath, ...words).catch((error: Error) => {
      throw new Error(`${error.message}\n${this.output.slice(-3000)}`);
    });
  }

  /** Runs the robust-ctl of the node's build, and accepts a change that goes on in the background. It fails as `execFile` does. */
  async execCtl(...words: readonly string[]): Promise<string> {
    return (await promisify(execFile)(process.execPath, ctlArguments(this.build, this.dataPath, words))).stdout;
  }

  /** Also waits for the node's leads, which would otherwise move at a random point of the test. */
  async join(other: ClusterNode, ...flags: readonly string[]): Promise<string> {
    const output = await this.ctl('cluster', 'join', other.grpcAddress, '--token', TOKEN, ...flags);
    const hasLeads = async (): Promise<boolean> => {
      const { nodes, lanes } = await this.lanes();
      const hasFault = nodes.some(({ name, fault }) => name === this.name && fault);
      return (
        hasFault ||
        lanes.every(
          ({ leader, preferredLeader, state }) => preferredLeader !== this.name || (leader === this.name && state !== 'no-leader'),
        )
      );
    };
    if (!flags.includes('--no-wait')) await eventually('the node leads its lanes', hasLeads, DEADLINE_MS);
    return output;
  }

  /** Returns what `robust-ctl cluster groups` shows, without the cost of starting a process. */
  async lanes(): Promise<ClusterLanes> {
    return CLUSTER_LANES.answers.parse(await this.ask({ verb: 'ask', question: CLUSTER_LANES.name, ask: {} }));
  }

  /** Whether the node is ready, and reaches all lanes if it has a cluster. */
  async isReady(): Promise<boolean> {
    const health = `http://${(await this.status()).httpAddress}/health`;
    return (await fetch(`${health}/ready`)).ok && (await fetch(`${health}/checks/cluster`)).status !== 503;
  }

  /** Waits until the node accepts an MQTT client. @param onMessage is set before the first message can come. */
  async connect(options: mqtt.IClientOptions = {}, onMessage: (payload: string) => void = () => {}): Promise<mqtt.MqttClient> {
    const client = mqtt.connect(this.mqttUrl, { protocolVersion: 5, reconnectPeriod: 200, reconnectOnConnackError: true, ...options });
    this.#clients.push(client);
    client.on('message', (_topic, payload) => onMessage(payload.toString()));
    client.on('error', () => {}); // It is refused while the node is not ready, and tries again.
    await eventually('the client is connected', () => client.connected, DEADLINE_MS);
    return client;
  }
}

/** Runs robust-ctl in a process and returns its standard output. It throws if the command fails or leaves its change unfinished. */
export function ctlAt(dataPath: string, ...words: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(process.execPath, ctlArguments(ROOT, dataPath, words), { timeout: DEADLINE_MS }, (error, out, err) =>
      error === null && !err.includes('goes on in the background') ? resolve(out) : reject(new Error(`${words.join(' ')}: ${out}${err}`)),
    );
  });
}

function ctlArguments(build: string, dataPath: string, words: readonly string[]): string[] {
  return [join(build, 'dist/src/ctl.js'), ...words, '--data-path', dataPath];
}
