import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { BrokerError } from '../base/errors.js';
import type { StartMessage } from '../launcher/background.js';
import type { Broker, StartOptions } from './api.js';

/*
  The broker runs in a child process because it sets V8's flags, sizes the thread pool and handles signals, and because a test's fake
  timers would stop it. Its standard input is a pipe from this process: when that closes, it stops (see bin/child-broker.js).
*/

const BIN = fileURLToPath(new URL('../../../bin/', import.meta.url));
/** Many brokers may start at once on a busy machine. */
const READY_DEADLINE_MS = 60_000;
/** This is longer than the server's own deadline for a drain. */
const STOP_DEADLINE_MS = 35_000;
const LOG_BYTES_MAX = 2 ** 20;
const LOG_CHARACTERS_IN_ERROR = 2000;
const OUTPUT_BYTES_MAX = 64 * 2 ** 20;
/** A test may replace the global timers later. */
const { setTimeout, clearTimeout } = globalThis;

export interface ChildOptions {
  readonly folder: string;
  readonly settingsPath: string;
  readonly dataPath: string;
  readonly env: StartOptions['env'];
}

export class ChildBroker {
  readonly #options: ChildOptions;
  readonly #env: NodeJS.ProcessEnv;
  readonly #logFile: number;
  readonly #process: ChildProcess;
  /** Resolves when the process has ended, with the cause if it failed. */
  readonly #ended: Promise<string | null>;
  readonly #commands = new Set<ChildProcess>();
  #finalLog: string | null = null;

  constructor(options: ChildOptions) {
    this.#options = options;
    // Node passes its coverage folder on to children unless the variable is named.
    this.#env = { NODE_V8_COVERAGE: '', ...options.env };
    this.#logFile = openSync(join(options.folder, 'server.log'), 'a+');
    // In a process group of its own, the broker outlives a kill of the test's group and can still remove its files.
    this.#process = spawn(process.execPath, [join(BIN, 'child-broker.js'), options.folder, options.settingsPath], {
      detached: true,
      env: this.#env,
      stdio: ['pipe', this.#logFile, this.#logFile, 'ipc'],
    });
    this.#ended = new Promise<string | null>((resolve) => {
      this.#process.on('error', (error) => resolve(error.message));
      this.#process.on('close', (code, signal) => resolve(code === 0 ? null : `the process exited with ${signal ?? code}`));
    }).finally(() => {
      this.#finalLog = this.log();
      closeSync(this.#logFile);
    });
  }

  get pid(): number {
    return this.#process.pid ?? 0;
  }

  /** Resolves with the listeners once they are open. From then on the broker no longer keeps this process alive. */
  async waitUntilReady(): Promise<Broker['listeners']> {
    let timer: NodeJS.Timeout | undefined;
    const message = await new Promise<StartMessage>((resolve, reject) => {
      const fail = (cause: string | null): void => reject(new BrokerError('RMQ-1010', this.#withLog(cause ?? 'the process exited')));
      timer = setTimeout(() => fail(`it was not ready within ${READY_DEADLINE_MS} ms`), READY_DEADLINE_MS);
      this.#process.on('message', (sent: StartMessage | { busySeconds: number }) =>
        'busySeconds' in sent ? timer?.refresh() : resolve(sent),
      );
      void this.#ended.then(fail);
    }).finally(() => clearTimeout(timer));
    // The caller has never seen the settings file, so its positions would only confuse.
    if ('failed' in message) throw new Error(message.failed.replace(/[^\s(]*\/settings\.toml:\d+:\d+: /g, '').trim());
    this.#process.unref();
    return message.listeners;
  }

  ctl(args: readonly string[]): Promise<string> {
    // The variable, unlike an option, also works when the arguments contain `--`.
    const options = { env: { ...this.#env, ROBUST_MQ_SERVER_DATA_PATH: this.#options.dataPath }, maxBuffer: OUTPUT_BYTES_MAX };
    return new Promise((resolve, reject) => {
      const command = execFile(process.execPath, [join(BIN, 'robust-ctl'), ...args], options, (error, output, message) => {
        this.#commands.delete(command);
        if (error === null) resolve(output);
        else reject(new Error(`robust-ctl exited with ${error.signal ?? error.code}: ${`${output}${message}`.trim()}`));
      });
      command.stdin?.end();
      this.#commands.add(command);
    });
  }

  log(): string {
    if (this.#finalLog !== null) return this.#finalLog;
    const { size } = fstatSync(this.#logFile);
    const bytes = Buffer.alloc(Math.min(size, LOG_BYTES_MAX));
    return bytes.toString('utf8', 0, readSync(this.#logFile, bytes, 0, bytes.length, size - bytes.length));
  }

  /** Resolves when the process has ended, with an error if it did not end in order. */
  async stop(): Promise<Error | null> {
    for (const command of this.#commands) command.kill();
    this.#process.ref();
    this.#process.stdin?.destroy();
    const timer = setTimeout(() => this.#process.kill('SIGKILL'), STOP_DEADLINE_MS);
    const cause = await this.#ended;
    clearTimeout(timer);
    return cause === null ? null : new Error(`The broker has failed ${this.#withLog(cause)}`);
  }

  #withLog(cause: string): string {
    return `(${cause}). Its log ends with:\n${this.log().slice(-LOG_CHARACTERS_IN_ERROR)}`;
  }
}
