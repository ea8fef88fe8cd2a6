import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { listenersOf } from '../../src/settings/listeners.js';
import { SETTINGS_SCHEMA } from '../../src/settings/schema.js';
import { freePort } from '../harness/free-port.js';
import { eventually } from '../resilience/deadline.js';
import { ROOT } from './pages.js';

const DEFAULTS = SETTINGS_SCHEMA.parse({});
/** Ports that the pages name. Each is another one here, so that tests can run beside each other and beside a broker. */
const NAMED_PORTS = [
  ...listenersOf(DEFAULTS),
  { name: 'amqp.management', port: DEFAULTS.amqp.management.port },
  { name: 'grpc', port: DEFAULTS.grpc.port },
  { name: 'http', port: DEFAULTS.http.port },
];
/** Of the second and third node of a cluster. */
const FURTHER_PORTS = [1229, 1230, 1885, 1886, 9192, 9292] as const;

/** What takes the place of robust-ctl: it asks ctl-host.ts, but for a command that goes on until somebody ends it, or writes binary data. */
const CTL = `#!/usr/bin/env bash
if [[ " $* " == *" subscribe "* || $1 == backup ]]; then exec '${join(ROOT, 'bin/robust-ctl')}' "$@"; fi
exec 3<>"/dev/tcp/127.0.0.1/$CTL_HOST_PORT"
printf '%s\\0' $# "$PWD" "$@" >&3
IFS= read -r code <&3
cat <&3
exit "$code"
`;

const COMMAND_MS_MAX = 240_000;

export interface Ended {
  readonly code: number | null;
  /** Standard output and standard error, as a terminal has them. */
  readonly text: string;
}

interface Running {
  readonly child: ChildProcess;
  readonly ended: Promise<Ended>;
  readonly said: () => string;
}

/** A folder and a shell in which pages are followed step by step. */
export class Shell {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'robustmq-docs-'));
  readonly ports: ReadonlyMap<number, number>;
  readonly #environment: Record<string, string | undefined>;
  readonly #running: Running[] = [];
  #ctl: ChildProcess | null = null;

  /** @param isPlain if the pages need MQTT over TCP alone: the other listeners are a good part of a start. */
  static async open(isPlain: boolean): Promise<Shell> {
    const shell = new Shell(await freePorts([...NAMED_PORTS.map(({ port }) => port), ...FURTHER_PORTS]));
    if (isPlain) for (const name of ['TLS', 'WS', 'WSS']) shell.#environment[`ROBUST_MQ_SERVER_MQTT_${name}_ENABLED`] = 'false';
    // The port below the one that was picked may belong to another test.
    shell.#environment.ROBUST_MQ_SERVER_ROCKETMQ_BROKER_VIP_CHANNEL = 'false';
    await shell.#host();
    return shell;
  }

  private constructor(ports: ReadonlyMap<number, number>) {
    this.ports = ports;
    const settings = NAMED_PORTS.map(({ name, port }) => [
      `ROBUST_MQ_SERVER_${name.toUpperCase().replace('.', '_')}_PORT`,
      String(ports.get(port)),
    ]);
    const path = [join(this.folder, '.bin'), join(ROOT, 'bin'), process.env.PATH].join(delimiter);
    const data = { ROBUST_MQ_SERVER_DATA_PATH: join(this.folder, 'data') }; // `npm start` stands in the checkout.
    this.#environment = {
      ...process.env,
      ROBUST_MQ_SERVER_RUNTIME_SHARDS: '3',
      ROBUST_MQ_SERVER_CLUSTER_PORT: '0',
      ...Object.fromEntries(settings),
      ...data,
      PATH: path,
      XDG_CONFIG_HOME: join(this.folder, '.config'),
    };
    // Where these clients find their port if a command names none.
    mkdirSync(join(this.folder, '.config'));
    mkdirSync(join(this.folder, '.bin'));
    writeFileSync(join(this.folder, '.bin/robust-ctl'), CTL, { mode: 0o755 });
    for (const client of ['mosquitto_pub', 'mosquitto_sub']) writeFileSync(join(this.folder, '.config', client), `-p ${ports.get(1883)}\n`);
  }

  async #host(): Promise<void> {
    const host = fileURLToPath(new URL('./ctl-host.js', import.meta.url));
    this.#ctl = spawn(process.execPath, [host], { env: this.#environment, stdio: ['ignore', 'pipe', 'inherit'] });
    if (this.#ctl.stdout === null) throw new Error('it has a pipe');
    const [port] = await once(this.#ctl.stdout.setEncoding('utf8'), 'data');
    this.#environment.CTL_HOST_PORT = String(port).trim();
  }

  /** Resolves when all commands of the text have ended, or one of them failed. */
  async run(text: string): Promise<Ended> {
    const { child, ended } = this.#spawn(text);
    const timer = setTimeout(() => child.kill(), COMMAND_MS_MAX);
    const end = await ended;
    clearTimeout(timer);
    return end;
  }

  /** For a command that goes on until somebody ends it. @returns what it has said so far. */
  start(text: string): () => string {
    const running = this.#spawn(text);
    this.#running.push(running);
    return running.said;
  }

  /** Subscriptions at the broker of this shell; null: none serves. */
  async subscriptions(): Promise<number | null> {
    const page = await fetch(`http://127.0.0.1:${this.ports.get(58080)}/metrics`).then(
      (response) => (response.ok ? response.text() : null),
      () => null, // Nobody listens yet.
    );
    return page === null ? null : Number(/^robustmq_subscriptions(?:\{.*\})? (\d+)/m.exec(page)?.[1] ?? 0);
  }

  /** The last lines in the log of each broker, to explain a failed command. */
  logs(): string {
    const paths = readdirSync(this.folder).map((name) => join(this.folder, name, 'server.log'));
    return paths
      .filter((path) => existsSync(path))
      .flatMap((path) => [path, ...readFileSync(path, 'utf8').split('\n').slice(-25)])
      .join('\n');
  }

  /** Ends clients and brokers, and removes the folder. */
  async close(): Promise<void> {
    for (const { child, ended } of this.#running.reverse()) {
      if (child.pid !== undefined && child.exitCode === null) process.kill(-child.pid, 'SIGINT');
      await ended;
    }
    this.#ctl?.kill();
    const brokers = readdirSync(this.folder).map((name) => join(this.folder, name, 'server.pid'));
    const pids = brokers.filter((path) => existsSync(path)).map((path) => Number.parseInt(readFileSync(path, 'utf8'), 10));
    for (const pid of pids.filter(isRunning)) process.kill(pid, 'SIGTERM');
    await eventually('the brokers have ended', () => !pids.some(isRunning), 60_000);
    rmSync(this.folder, { recursive: true, force: true });
  }

  #spawn(script: string): Running {
    const isOfCheckout = /^(npm|bin\/)/m.test(script); // The README begins in the checkout.
    let text = '';
    // A group of its own, so that a signal reaches what the shell started.
    const child = spawn('bash', ['-eu', '-o', 'pipefail', '-c', this.#withPorts(script)], {
      cwd: isOfCheckout ? ROOT : this.folder,
      env: this.#environment,
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    });
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (part: string) => {
        text += part;
      });
    }
    const ended = once(child, 'close').then(([code]): Ended => ({ code, text }));
    return { child, ended, said: () => text };
  }

  #withPorts(text: string): string {
    return text.replaceAll(/(?<!\d)\d{4,5}(?!\d)/g, (number) => String(this.ports.get(Number(number)) ?? number));
  }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false; // There is no such process.
  }
}

/** @returns another port for each. */
async function freePorts(named: readonly number[]): Promise<ReadonlyMap<number, number>> {
  const found = new Set<number>();
  while (found.size < named.length) found.add(await freePort());
  return new Map([...found].map((port, index) => [named[index], port]));
}
