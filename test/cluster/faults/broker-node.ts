import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { createWriteStream, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { CLUSTER_LANES, type ClusterLanes } from '../../../src/admin/questions/cluster-lanes.js';
import { askControl } from '../../../src/launcher/control-client.js';
import type { ControlRequest } from '../../../src/launcher/control-wire.js';
import { type LogLine, NODE_FLAGS } from '../../durability/durable-broker.js';
import { eventually } from '../../resilience/deadline.js';
import { ROOT } from '../../source-files.js';

const START_MS_MAX = 120_000;
const ASK_MS_MAX = 30_000;
const TAIL_LINES = 12;

export interface NodeOptions {
  /** From 1. It is also the number of its host in a `Network`. */
  readonly number: number;
  readonly host: string;
  readonly ports: { readonly mqtt: number; readonly kafka: number; readonly grpc: number };
  /** Its data directory and its log are made in this folder. */
  readonly folder: string;
  readonly prefix: readonly string[];
  readonly settings: readonly string[];
}

/** One node of a cluster: its data directory, and the processes that run on it one after another. Clients find each at the same ports. */
export class BrokerNode {
  readonly name: string;
  readonly number: number;
  readonly host: string;
  readonly ports: NodeOptions['ports'];
  readonly dataPath: string;
  /** The warnings and errors of all its processes. */
  readonly complaints: LogLine[] = [];
  /** Settings of the next start, as for `--set`. */
  readonly settings: string[];
  /** The checkout whose build the next start runs. */
  build: string = ROOT;
  state: 'down' | 'starting' | 'running' | 'paused' | 'ending' = 'down';
  /** Set if a process has exited without being told to. */
  crash: string | null = null;
  /** The node is leaving the cluster, after which it stops by itself. */
  mayExit = false;
  wasPaused = false;
  readonly #prefix: readonly string[];
  readonly #logPath: string;
  readonly #tail: string[] = [];
  #child: ChildProcess | null = null;

  constructor({ number, host, ports, folder, prefix, settings }: NodeOptions) {
    this.name = `n${number}`;
    this.number = number;
    this.host = host;
    this.ports = ports;
    this.dataPath = join(folder, this.name);
    this.#logPath = join(folder, `${this.name}.log`);
    this.#prefix = prefix;
    this.settings = [
      ...[`node.id=${this.name}`, `data_path=${this.dataPath}`, `grpc.host=${host}`, `grpc.port=${ports.grpc}`, 'cluster.port=0'],
      ...[`mqtt.tcp.host=${host}`, `mqtt.tcp.port=${ports.mqtt}`],
      ...['kafka.tcp.enabled=true', `kafka.tcp.host=${host}`, `kafka.tcp.port=${ports.kafka}`],
      ...['mqtt.ws.enabled=false', 'mqtt.tls.enabled=false', 'mqtt.wss.enabled=false', 'http.enabled=false', 'log.format=json'],
      'mqtt.overload.enabled=false', // A machine that is busy with other tests is no reason to turn clients away.
      'runtime.shards=2', // Two shards: up to five nodes share one machine.
      ...settings,
    ];
  }

  get grpcAddress(): string {
    return `${this.host}:${this.ports.grpc}`;
  }

  get kafkaAddress(): string {
    return `${this.host}:${this.ports.kafka}`;
  }

  get mqttUrl(): string {
    return `mqtt://${this.host}:${this.ports.mqtt}`;
  }

  /** The last lines of its log. */
  get tail(): string {
    return this.#tail.join('\n');
  }

  /** Starts a process, and waits until it says that it is ready. */
  async start(): Promise<void> {
    const main = [process.execPath, ...NODE_FLAGS, join(this.build, 'dist/src/main.js'), 'start', '--foreground'];
    const [command, ...words] = [...this.#prefix, ...main, ...this.settings.flatMap((setting) => ['--set', setting])];
    const child = spawn(command, words, { stdio: ['ignore', 'pipe', 'pipe'] });
    const file = createWriteStream(this.#logPath, { flags: 'a' });
    const kill = (): void => void child.kill('SIGKILL');
    this.#child = child;
    this.state = 'starting';
    this.#tail.length = 0;
    process.once('exit', kill);
    for (const input of [child.stdout, child.stderr])
      createInterface({ input }).on('line', (line) => {
        file.write(`${line}\n`);
        this.#onLine(line);
      });
    child.once('close', (code, signal) => {
      process.off('exit', kill);
      file.end();
      if (this.state !== 'ending' && !this.mayExit) this.crash = `${this.name} exited with ${code ?? signal}\n${this.tail}`;
      this.state = 'down';
    });
    await eventually(`${this.name} is ready`, () => this.state !== 'starting', START_MS_MAX);
    if (this.crash !== null) throw new Error(this.crash);
  }

  /** Sends the signal at once. The promise is for the process to be gone. */
  async end(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    if (this.state === 'down') return;
    this.state = 'ending';
    this.#child?.kill(signal);
    await eventually(`${this.name} exits`, () => this.state === 'down', START_MS_MAX);
  }

  setPaused(isPaused: boolean): void {
    if (this.state !== (isPaused ? 'running' : 'paused')) throw new Error(this.crash ?? `${this.name} is ${this.state}`);
    this.#child?.kill(isPaused ? 'SIGSTOP' : 'SIGCONT');
    this.state = isPaused ? 'paused' : 'running';
    this.wasPaused = true;
  }

  loseDisk(): void {
    rmSync(this.dataPath, { recursive: true });
  }

  /** Runs robust-ctl against this node. @returns its output. */
  async ctl(...words: readonly string[]): Promise<string> {
    const program = join(this.build, 'dist/src/ctl.js');
    return (await promisify(execFile)(process.execPath, [program, ...words, '--data-path', this.dataPath])).stdout;
  }

  async ask(request: ControlRequest): Promise<unknown> {
    const answer = await askControl(this.dataPath, request, ASK_MS_MAX);
    if (answer === null) throw new Error(`${this.name} does not answer`);
    return answer.body;
  }

  /** What `robust-ctl cluster groups` shows, without the cost of starting a process. */
  async lanes(): Promise<ClusterLanes> {
    return CLUSTER_LANES.answers.parse(await this.ask({ verb: 'ask', question: CLUSTER_LANES.name, ask: {} }));
  }

  #onLine(line: string): void {
    if (this.#tail.push(line.slice(0, 1500)) > TAIL_LINES) this.#tail.shift();
    if (!line.startsWith('{') || !line.endsWith('}')) return;
    const parsed: LogLine = JSON.parse(line);
    if (parsed.event === 'server.ready' && this.state === 'starting') this.state = 'running';
    if (['warn', 'error', 'fatal'].includes(parsed.level)) this.complaints.push(parsed);
  }
}
