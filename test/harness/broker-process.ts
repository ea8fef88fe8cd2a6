import { type ChildProcess, spawn } from 'node:child_process';
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import { z } from 'zod';
import { onlyListeners } from '../../bench/robust-bench/free-ports.js';
import { askControl } from '../../src/launcher/control-client.js';
import type { ControlRequest } from '../../src/launcher/control-wire.js';
import { STATUS_REPORT, type StatusReport } from '../../src/launcher/status-page.js';
import { PATIENT_WITH_LAG, THREE_SHARDS } from '../clients/three-shards.js';
import { TEST_DISK } from '../durability/run-options.js';
import { ROOT } from '../source-files.js';
import { reportLogLine } from './failure-log.js';

export const MAIN = fileURLToPath(new URL('../../src/main.js', import.meta.url));
/** Inherited from this process. In a short-lived broker the threads of the garbage collector cost more than they save. */
export const NODE_FLAGS: readonly string[] = process.execArgv.filter((flag) => flag === '--single-threaded-gc');

/** Set if robust-ctl is to reach the brokers over HTTPS. */
export const IS_CTL_REMOTE: boolean = process.env.CTL_REMOTE === '1';

const DEFAULTS = [...onlyListeners('mqtt.tcp'), 'log.format=json', THREE_SHARDS, PATIENT_WITH_LAG];
const START_MS_MAX = 120_000;
const STOP_MS_MAX = 60_000;
const ASK_MS_MAX = 30_000;
const COUNTERS_MS_MAX = 5_000;
const LINES_MAX = 100_000;
const TAIL_LINES = 20;
const TAIL_LINE_LENGTH_MAX = 1500;

const COUNTS = z.record(z.string(), z.number());
const SHARD_COUNTERS = z.object({ transport: COUNTS, mqtt: COUNTS.optional(), sessions: z.number().optional() });
const COUNTERS = z.object({ connections: z.int(), node: z.object({ acceptErrors: z.number(), shards: z.array(SHARD_COUNTERS) }) });
export type Counters = z.infer<typeof COUNTERS>;

export interface LogLine {
  readonly level: string;
  readonly event: string;
  readonly msg: string;
  readonly name?: string;
  readonly url?: string;
  readonly alarm?: string;
  readonly subject?: string;
}

export interface Ending {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export interface BrokerOptions {
  /** A data directory that the caller removes. Without it, the broker gets a new one in `disk`, which `dispose` removes. */
  readonly dataPath?: string;
  /** By default a real disk. `tmpdir()` may be in memory. */
  readonly disk?: string;
  readonly configPath?: string;
  /** Replaces the usual settings: three shards, no partition blocks, MQTT over TCP only, and no load shedding. */
  readonly defaults?: readonly string[];
  /** Assignments as for `--set`. They win over the defaults. */
  readonly settings?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** By default NODE_FLAGS. */
  readonly nodeFlags?: readonly string[];
  /** A command that replaces itself with the broker, such as `nsenter`. */
  readonly prefix?: readonly string[];
  /** A file that gets a copy of all output. */
  readonly logPath?: string | undefined;
}

/** A test process that exits early must not leave brokers behind, which would slow all other tests. */
const children = new Map<ChildProcess, BrokerProcess>();
process.once('exit', () => {
  for (const child of children.keys()) child.kill('SIGKILL');
});

/** Creates a folder for data directories or stores. When the test ends, the brokers that use it are killed before it is removed. */
export function brokerFolder(context: TestContext, name: string, disk: string = TEST_DISK): string {
  const folder = mkdtempSync(join(disk, `robustmq-${name}-`));
  context.after(async () => {
    const users = [...children.values()].filter(({ settings }) => settings.some((setting) => setting.includes(folder)));
    await Promise.all(users.map((broker) => broker.kill()));
    rmSync(folder, { recursive: true, force: true });
  });
  return folder;
}

/** One data directory, and the broker processes that run on it one after another. */
export class BrokerProcess {
  readonly dataPath: string;
  /** The settings of the next start. A later assignment wins. */
  readonly settings: string[];
  /** The log of all its processes. */
  readonly log: LogLine[] = [];
  /** The lines that all its processes wrote to standard error. */
  readonly stderr: string[] = [];
  /** The checkout whose build the next start runs. */
  build: string = ROOT;
  state: 'down' | 'starting' | 'running' | 'paused' | 'ending' = 'down';
  /** Set if a process has exited without being told to. */
  crash: string | null = null;
  /** The process is expected to exit by itself, as a node does after leaving its cluster. */
  mayExit = false;
  wasPaused = false;
  readonly #options: BrokerOptions;
  readonly #urls = new Map<string, string>();
  #output: string[] = [];
  #child: ChildProcess | null = null;
  #ending: Promise<Ending> = Promise.resolve({ code: 0, signal: null });

  constructor(options: BrokerOptions = {}) {
    const { dataPath, disk = TEST_DISK, defaults = DEFAULTS, settings = [] } = options;
    this.#options = options;
    this.dataPath = dataPath ?? mkdtempSync(join(disk, 'robustmq-broker-'));
    this.settings = [`data_path=${this.dataPath}`, ...defaults, ...settings];
  }

  /** Starts a broker that is disposed of when the test ends. */
  static async start(context: TestContext, ...settings: string[]): Promise<BrokerProcess> {
    const broker = new BrokerProcess({ settings });
    context.after(() => broker.dispose());
    await broker.start();
    return broker;
  }

  /** Adds a setting, from the next start on. */
  set(assignment: string): void {
    this.settings.push(assignment);
  }

  /** Starts a process and waits until it is ready. Fails with its last output if it ends first. @returns the milliseconds taken. */
  async start(environment = this.#options.environment): Promise<number> {
    const { prefix = [], nodeFlags = NODE_FLAGS, configPath } = this.#options;
    const [command, ...words] = [...prefix, process.execPath, ...nodeFlags, join(this.build, 'dist/src/main.js'), 'start'];
    if (configPath !== undefined) words.push(configPath);
    words.push('--foreground', ...this.settings.flatMap((setting) => ['--set', setting]));
    if (IS_CTL_REMOTE && !this.settings.includes('http.enabled=true'))
      words.push(...(await import('./remote-ctl.js')).WITH_HTTPS.flatMap((setting) => ['--set', setting]));
    const beganMs = performance.now();
    const child = spawn(command, words, { stdio: ['ignore', 'pipe', 'pipe'], env: { ...process.env, ...environment } });
    children.set(child, this);
    this.#child = child;
    this.#output = [];
    this.state = 'starting';
    child.on('error', (error) => this.#onLine(String(error)));
    // Unlike 'exit', 'close' comes after the last line of output.
    this.#ending = new Promise((resolve) => child.once('close', (code, signal) => resolve(this.#onClose(child, { code, signal }))));
    createInterface({ input: child.stderr }).on('line', (line) => {
      keep(this.stderr, line);
      this.#onLine(line);
    });
    const ready = new Promise<null>((resolve) => {
      createInterface({ input: child.stdout }).on('line', (line) => {
        if (this.#onLine(line)?.event === 'server.ready') resolve(null);
      });
    });
    const ending = await this.#within(START_MS_MAX, 'become ready', Promise.race([ready, this.#ending]));
    if (ending !== null) throw new Error(`the broker ended with ${ending.code ?? ending.signal} before it was ready\n${this.tail()}`);
    if (this.state === 'starting') this.state = 'running';
    return performance.now() - beganMs;
  }

  /** Sends SIGKILL at once, and waits until the process is gone. */
  async kill(): Promise<void> {
    this.#end('SIGKILL');
    await this.#ending;
  }

  /** Stops the broker in order. @returns the exit code. */
  async stop(timeoutMs = STOP_MS_MAX): Promise<number | null> {
    this.#end('SIGTERM');
    return (await this.ended(timeoutMs)).code;
  }

  /** Waits until the process has ended and all its output has been read. */
  ended(timeoutMs: number): Promise<Ending> {
    return this.#within(timeoutMs, 'end', this.#ending);
  }

  setPaused(isPaused: boolean): void {
    if (this.state !== (isPaused ? 'running' : 'paused')) throw new Error(this.crash ?? `the broker is ${this.state}`);
    this.#child?.kill(isPaused ? 'SIGSTOP' : 'SIGCONT');
    this.state = isPaused ? 'paused' : 'running';
    this.wasPaused = true;
  }

  loseDisk(): void {
    rmSync(this.dataPath, { recursive: true, force: true });
  }

  async dispose(): Promise<void> {
    await this.kill();
    if (this.#options.dataPath === undefined) this.loseDisk();
  }

  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  get isRunning(): boolean {
    return this.#child?.exitCode === null && this.#child.signalCode === null;
  }

  /** The MQTT URL of the current process. */
  get url(): string {
    if (this.state === 'starting') throw new Error('the broker has not started');
    return this.urlOf('mqtt.tcp');
  }

  /** The address that a listener reported last. Unless a setting fixes the port, each start gets a new one. */
  urlOf(listener: string): string {
    const url = this.#urls.get(listener);
    if (url === undefined) throw new Error(`the broker does not listen on ${listener}`);
    return url;
  }

  portOf(listener: string): number {
    const url = this.urlOf(listener);
    return Number(new URL(url.includes('://') ? url : `tcp://${url}`).port);
  }

  /** Sends a request to the control socket. */
  async ask(request: ControlRequest, timeoutMs = ASK_MS_MAX): Promise<unknown> {
    const answer = await askControl(this.dataPath, request, timeoutMs);
    if (answer === null) throw new Error(`the broker on ${this.dataPath} does not answer`);
    return answer.body;
  }

  async status(): Promise<StatusReport> {
    return STATUS_REPORT.parse(await this.ask({ verb: 'status' }, START_MS_MAX));
  }

  /** The counters of MQTT and of sessions are up to a second old, and missing in the first second. */
  async counters(): Promise<Counters> {
    return COUNTERS.parse(await this.ask({ verb: 'status' }, COUNTERS_MS_MAX));
  }

  /** The sum of an MQTT counter over all shards. */
  async counter(name: string): Promise<number> {
    return (await this.counters()).node.shards.reduce((sum, { mqtt }) => sum + (mqtt?.[name] ?? 0), 0);
  }

  /** The warnings and errors in the log. */
  get warnings(): LogLine[] {
    return this.log.filter(({ level }) => level === 'warn' || level === 'error' || level === 'fatal');
  }

  /** The warnings and errors that have an error code. */
  alarms(): LogLine[] {
    return this.warnings.filter((line) => /RMQ-\d{4}/.test(JSON.stringify(line)));
  }

  /** Standard output and standard error of the latest process. */
  get output(): string {
    return this.#output.join('\n');
  }

  /** The last lines of `output`. */
  tail(): string {
    const lines = this.#output.slice(-TAIL_LINES);
    return lines.map((line) => line.slice(0, TAIL_LINE_LENGTH_MAX)).join('\n');
  }

  #end(signal: 'SIGKILL' | 'SIGTERM'): void {
    if (!this.isRunning) return;
    this.state = 'ending';
    this.#child?.kill(signal);
  }

  /** @returns null for a line that is no JSON: the banner, or a line that a kill cut off. */
  #onLine(text: string): LogLine | null {
    keep(this.#output, text);
    reportLogLine(`[${this.pid}] ${text}`);
    if (this.#options.logPath !== undefined) appendFileSync(this.#options.logPath, `${text}\n`);
    if (!text.startsWith('{') || !text.endsWith('}')) return null;
    const line: LogLine = JSON.parse(text);
    keep(this.log, line);
    if (line.event === 'listener.ready' && line.name !== undefined && line.url !== undefined) this.#urls.set(line.name, line.url);
    return line;
  }

  #onClose(child: ChildProcess, ending: Ending): Ending {
    children.delete(child);
    if (child !== this.#child) return ending;
    if (this.state !== 'ending' && !this.mayExit) this.crash = `the broker ended with ${ending.code ?? ending.signal}\n${this.tail()}`;
    this.state = 'down';
    return ending;
  }

  async #within<Value>(timeoutMs: number, what: string, event: Promise<Value>): Promise<Value> {
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(new Error(`the broker did not ${what} within ${timeoutMs} ms\n${this.tail()}`)), timeoutMs);
    });
    return await Promise.race([event, late]).finally(() => clearTimeout(timer));
  }
}

function keep<Line>(lines: Line[], line: Line): void {
  if (lines.push(line) > LINES_MAX) lines.splice(0, LINES_MAX / 2);
}
