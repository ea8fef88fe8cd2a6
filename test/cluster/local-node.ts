import assert from 'node:assert/strict';
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import mqtt from 'mqtt';
import { askControl } from '../../src/launcher/control-client.js';
import { STATUS_REPORT } from '../../src/launcher/status-page.js';
import { NODE_FLAGS } from '../durability/durable-broker.js';
import { eventually } from '../resilience/deadline.js';
import { freePort } from '../resilience/free-port.js';

export const MAIN: string = fileURLToPath(new URL('../../src/main.js', import.meta.url));
const CTL = fileURLToPath(new URL('../../src/ctl.js', import.meta.url));
export const TOKEN = 'a-token-of-the-tests';
export const DEADLINE_MS = 120_000;

/** What robust-ctl writes to standard output. @throws Error with what it says if it fails. */
export function ctlAt(dataPath: string, ...words: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(process.execPath, [CTL, ...words, '--data-path', dataPath], { timeout: DEADLINE_MS }, (error, out, err) =>
      error === null && !err.includes('goes on in the background') ? resolve(out) : reject(new Error(`${words.join(' ')}: ${out}${err}`)),
    );
  });
}

/** A server process on loopback that starts alone. It ends with the test. */
export class LocalNode {
  readonly dataPath: string = mkdtempSync(join(tmpdir(), 'robustmq-local-'));
  /** The end of its log. */
  output = '';
  readonly grpcAddress: string;
  readonly #settings: readonly string[];
  readonly #clients: mqtt.MqttClient[] = [];
  #child: ChildProcess | null = null;

  /** @param settings assignments, which win over those of all local nodes. */
  static async start(context: TestContext, name: string, ...settings: readonly string[]): Promise<LocalNode> {
    const node = await LocalNode.prepare(context, name, ...settings);
    await node.start();
    return node;
  }

  /** The node does not run yet, so a test can put files into its directory. */
  static async prepare(context: TestContext, name: string, ...settings: readonly string[]): Promise<LocalNode> {
    const node = new LocalNode(name, await freePort(), settings);
    context.after(async () => {
      for (const client of node.#clients) client.end(true);
      await node.stop('SIGKILL');
      rmSync(node.dataPath, { recursive: true, force: true });
    });
    return node;
  }

  private constructor(name: string, grpcPort: number, settings: readonly string[]) {
    this.grpcAddress = `127.0.0.1:${grpcPort}`;
    this.#settings = [
      // One shard: several nodes run on one machine.
      ...[`node.id=${name}`, `data_path=${this.dataPath}`, `grpc.port=${grpcPort}`, `metadata.token=${TOKEN}`, 'runtime.shards=1'],
      ...[
        'cluster.port=0',
        'http.port=0',
        'mqtt.tcp.port=0',
        'kafka.tcp.port=0',
        'amqp.tcp.port=0',
        'amqp.management.port=0',
        'rocketmq.name_server.port=0',
        'rocketmq.broker.port=0',
        'rocketmq.grpc.port=0',
        'log.format=json',
      ],
      ...['mqtt.ws.enabled=false', 'mqtt.tls.enabled=false', 'mqtt.wss.enabled=false', ...settings],
    ];
  }

  get isRunning(): boolean {
    return this.#child !== null;
  }

  get format(): unknown {
    return JSON.parse(readFileSync(join(this.dataPath, 'journal/shape.json'), 'utf8')).format;
  }

  /** @param environment variables beside those of this process. */
  async start(environment: Readonly<Record<string, string>> = {}): Promise<void> {
    const options = this.#settings.flatMap((setting) => ['--set', setting]);
    const child = spawn(process.execPath, [...NODE_FLAGS, MAIN, 'start', '--foreground', ...options], {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, ...environment },
    });
    this.#child = child;
    this.output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => {
        this.output = (this.output + text).slice(-50_000);
      });
    child.on('close', () => {
      this.#child = null;
    });
    await eventually('the node is ready', () => this.output.includes('server.ready') || !this.isRunning, DEADLINE_MS);
    assert.ok(this.isRunning, this.output);
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    if (this.#child === null) return;
    const closed = once(this.#child, 'close');
    this.#child.kill(signal);
    await closed;
  }

  async ctl(...words: readonly string[]): Promise<string> {
    return await ctlAt(this.dataPath, ...words).catch((error: Error) => {
      throw new Error(`${error.message}\n${this.output.slice(-3000)}`);
    });
  }

  join(other: LocalNode, ...flags: readonly string[]): Promise<string> {
    return this.ctl('cluster', 'join', other.grpcAddress, '--token', TOKEN, ...flags);
  }

  async status(): Promise<ReturnType<typeof STATUS_REPORT.parse>> {
    return STATUS_REPORT.parse((await askControl(this.dataPath, { verb: 'status' }, DEADLINE_MS))?.body);
  }

  async isReady(): Promise<boolean> {
    return (await fetch(`http://${(await this.status()).httpAddress}/health/ready`)).ok;
  }

  async mqttUrl(): Promise<string> {
    return (await this.status()).listeners.find(({ name }) => name === 'mqtt.tcp')?.url ?? assert.fail('it has a listener');
  }

  /** Waits until the node takes the client. @param onMessage is set before the first message can come. */
  async connect(options: mqtt.IClientOptions = {}, onMessage: (payload: string) => void = () => {}): Promise<mqtt.MqttClient> {
    const client = mqtt.connect(await this.mqttUrl(), {
      protocolVersion: 5,
      reconnectPeriod: 200,
      reconnectOnConnackError: true,
      ...options,
    });
    this.#clients.push(client);
    client.on('message', (_topic, payload) => onMessage(payload.toString()));
    client.on('error', () => {}); // It is refused while the node is not ready, and tries again.
    await eventually('the client is connected', () => client.connected, DEADLINE_MS);
    return client;
  }
}
