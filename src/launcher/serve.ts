import { resolve } from 'node:path';
import picocolors from 'picocolors';
import { BrokerError, describeError } from '../base/errors.js';
import type { Logger } from '../base/logger.js';
import { changesBetween, type SettingChange, settingAt, threadsOf, withLiveChanges } from '../settings/changes.js';
import { doubtsOfMachine } from '../settings/machine-doubts.js';
import { type LoadedSettings, loadSettings, notifySocket, type SettingsInput, settingsFileOf } from '../settings/parse.js';
import type { Settings } from '../settings/schema.js';
import { rotationsBetween, secretFilesOf } from '../settings/secret-rotation.js';
import { shownSetting } from '../settings/secrets.js';
import { LogOutput, openLog } from '../telemetry/log.js';
import { banner } from './banner.js';
import { EXIT } from './command-line.js';
import { openControlServer } from './control-server.js';
import type { OtherSettings } from './control-wire.js';
import { type DataLock, lockDataDirectory } from './data-lock.js';
import { otherSettings } from './other-settings.js';
import type { RunningNode, SendDatagram, StartNode } from './ports.js';
import { makeDataFoldersPrivate } from './private-folders.js';
import { SECRET_LOOK_MS, SecretWatch } from './secret-watch.js';
import type { ReloadReport, ShownChange, StatusReport } from './status-page.js';
import { listenerRows } from './status-page.js';
import { SystemdNotifier } from './systemd-notifier.js';

/** A drain that takes longer is cut off: the supervisor above us would do the same, less politely. */
const STOP_DEADLINE_MS = 30_000;
/** The time that a start has to finish after a request to stop. It is below the 10 s after which Docker kills a container. */
const START_GRACE_MS = 5000;
/** bin/child-broker.js stops the server with this reason. */
const PARENT_REASON = 'parent process';
const CLOSING_GRACE_MS = 1000;
const CLOSING_POLL_MS = 5;

export interface ServeOptions {
  readonly input: SettingsInput;
  readonly version: string;
  readonly startNode: StartNode;
  readonly sendDatagram: SendDatagram;
  readonly isTerminal: boolean;
  readonly howToStop: string;
  /** Called with the banner and the listeners' URLs when all listeners are open. */
  readonly onReady: (text: string, listeners: Readonly<Record<string, string>>) => void;
  readonly startedAtMs: number;
}

/** One server in this process, from its settings to its end. */
export class ServerProcess {
  readonly #options: ServeOptions;
  readonly #log: Logger;
  readonly #logOutput: LogOutput;
  readonly #lock: DataLock;
  readonly #systemd: SystemdNotifier;
  readonly #secrets: SecretWatch;
  /** What `reload` reads. */
  #input: SettingsInput;
  #loaded: LoadedSettings;
  #state: StatusReport['state'] = 'starting';
  #node: RunningNode | null = null;
  /** The last reload that was asked for. */
  #reloading: Promise<unknown> = Promise.resolve();
  /** Changed, and in force after a restart. */
  #waiting: readonly ShownChange[] = [];
  #exitCode: number = EXIT.ok;
  #stopReason = '';
  #wakeStop: () => void = () => {};

  private constructor(options: ServeOptions, loaded: LoadedSettings, lock: DataLock) {
    const { log, node } = loaded.settings;
    this.#options = options;
    this.#input = options.input;
    this.#loaded = loaded;
    this.#lock = lock;
    this.#logOutput = new LogOutput(log.level, this.#formatOf(log.format), options.isTerminal && picocolors.isColorSupported, {
      node: node.id,
    });
    this.#log = openLog(this.#logOutput);
    this.#systemd = new SystemdNotifier(notifySocket(), options.sendDatagram, this.#log);
    this.#secrets = new SecretWatch(secretFilesOf(loaded.settings), () => this.#rotateSecrets(), this.#log);
  }

  /** Runs the server until it is told to stop. @returns the exit code. Throws BrokerError if it does not start; nothing stays open then. */
  static async run(options: ServeOptions): Promise<number> {
    const loaded = loadSettings(options.input);
    const lock = await lockDataDirectory(loaded.settings.data_path);
    try {
      return await new ServerProcess(options, loaded, lock).#serve();
    } finally {
      lock.release();
    }
  }

  async #serve(): Promise<number> {
    const stopAsked = new Promise<void>((resolve) => {
      this.#wakeStop = resolve;
    });
    const control = await openControlServer(this.#loaded.settings.data_path, {
      status: () => this.#report(),
      arguments: () => ({
        ...otherSettings({ ...this.#input, configPath: settingsFileOf(this.#input) }),
        isSupervised: process.pid === 1 || (process.ppid === 1 && process.send === undefined && notifySocket() !== ''),
      }),
      reload: ({ verb, other }) => (verb === 'compare' ? this.#compare(other) : this.#reload('control socket', other)),
      stop: () => this.#beginStop('control'),
      backup: (order) => this.#node?.backup?.(order),
      ask: (question) => {
        if (this.#node === null) throw new BrokerError('RMQ-1024', '(the server is still starting)');
        return this.#node.query(question);
      },
    });
    const removeSignals = this.#listenToSignals();
    try {
      this.#log.info('server.starting', 'starting', { version: this.#options.version, pid: process.pid, nodeVersion: process.version });
      this.#warnOf(this.#loaded);
      makeDataFoldersPrivate(this.#loaded.settings.data_path, this.#log);
      this.#systemd.starting();
      const node = await this.#options.startNode(this.#loaded.settings, this.#log);
      this.#node = node;
      node.onFatal = (error) => this.#fail(error);
      node.onAskOrigins(() => ({ sources: this.#loaded.sources, waiting: this.#waiting }));
      this.#announce(node);
      const secretTimer = setInterval(() => void this.#secrets.look(), SECRET_LOOK_MS);
      await stopAsked;
      clearInterval(secretTimer);
      if (this.#stopReason === PARENT_REASON) await letClientsClose(node);
      await this.#drain(node);
      return this.#exitCode;
    } finally {
      this.#systemd.close();
      removeSignals();
      control.close();
    }
  }

  #announce(node: RunningNode): void {
    if (this.#state !== 'starting') return; // Told to stop while it started.
    this.#state = 'ready';
    const loaded = this.#loaded;
    const options = this.#options;
    const readyMs = Math.round(performance.now() + performance.timeOrigin - options.startedAtMs);
    const text = banner({ version: options.version, node, loaded, readyMs, howToStop: options.howToStop });
    const listeners = openListeners(node, loaded.settings);
    if (this.#logOutput.format === 'json') {
      for (const listener of listeners) this.#log.info('listener.ready', `listening on ${listener.url}`, { ...listener });
      this.#log.info('server.ready', 'ready', { ms: readyMs, shards: node.shardCount, transport: node.transportKind });
    }
    options.onReady(text, Object.fromEntries(listeners.map(({ name, url }) => [name, url])));
    this.#systemd.ready();
  }

  async #drain(node: RunningNode): Promise<void> {
    this.#log.info('server.stopping', 'stopping', { reason: this.#stopReason, connections: node.connections() });
    const beganMs = performance.now();
    let timer: NodeJS.Timeout | undefined;
    const deadline = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(new BrokerError('RMQ-1011', `(${STOP_DEADLINE_MS} ms)`)), STOP_DEADLINE_MS);
    });
    try {
      await Promise.race([node.stop(), deadline]);
    } finally {
      clearTimeout(timer);
    }
    this.#log.info('server.stopped', 'bye', { ms: Math.round(performance.now() - beganMs) });
  }

  #beginStop(reason: string): void {
    if (this.#state === 'stopping') return;
    if (this.#node === null) setTimeout(() => this.#maybeAbandonStart(), START_GRACE_MS).unref();
    this.#state = 'stopping';
    this.#stopReason = reason;
    this.#systemd.stopping();
    this.#wakeStop();
  }

  /** A start can wait for the other nodes of its cluster without end. Each of its steps is safe against a crash. */
  #maybeAbandonStart(): void {
    if (this.#node !== null) return;
    this.#log.warn('server.stopped', 'stopped before the start had finished', { reason: this.#stopReason });
    this.#lock.release();
    process.exit();
  }

  /** Something that nobody can recover from: end in order as far as that goes, and say so by the exit code. */
  #fail(error: unknown): void {
    // A node that was removed from its cluster has no bug to report, and every other node tells it so.
    const isRefusal = error instanceof BrokerError && error.code === 'RMQ-1028';
    if (isRefusal && this.#exitCode === EXIT.failure) return;
    this.#log.fatal('server.failed', 'the server cannot continue', {
      error: isRefusal ? error : new BrokerError('RMQ-1014', '', { cause: error }),
    });
    this.#exitCode = EXIT.failure;
    this.#beginStop('failure');
  }

  /** The first SIGTERM, SIGINT or SIGQUIT drains, the second ends at once. SIGHUP reloads. The others: bin/signals.js. @returns what takes the listeners away. */
  #listenToSignals(): () => void {
    const onStop = (signal: NodeJS.Signals): void => {
      if (this.#state === 'stopping') {
        this.#log.warn('server.forced', 'received a second stop signal; exiting immediately', { signal });
        this.#lock.release();
        process.exit(EXIT.failure); // The node closes on `exit` what must not be open when threads end.
      }
      this.#beginStop(signal);
    };
    const onReload = (): void => {
      this.#reload('SIGHUP').catch((error: unknown) =>
        this.#log.error('settings.refused', 'reload failed; the previous settings stay in use', { error }),
      );
    };
    const onBug = (error: unknown): void => {
      this.#log.fatal('server.crashed', 'the server is exiting because of an internal error', {
        error: new BrokerError('RMQ-1014', '', { cause: error }),
      });
      this.#lock.release();
      process.exit(EXIT.failure);
    };
    process.on('SIGTERM', onStop).on('SIGINT', onStop).on('SIGQUIT', onStop).on('SIGHUP', onReload).on('uncaughtException', onBug);
    return () => {
      process.off('SIGTERM', onStop).off('SIGINT', onStop).off('SIGQUIT', onStop).off('SIGHUP', onReload).off('uncaughtException', onBug);
    };
  }

  /** What was read otherwise than its writer may think. */
  #warnOf(loaded: LoadedSettings): void {
    for (const { where, what } of [...loaded.warnings, ...doubtsOfMachine(loaded)]) this.#log.warn('settings.doubtful', what, { where });
  }

  /** What `reload` would do. */
  async #compare(other?: OtherSettings): Promise<object> {
    const { settings } = loadSettings(this.#inputWith(other));
    const problems: string[] = [];
    await this.#node?.checkConnectors?.(settings).catch((error: unknown) => problems.push(describeError(error)));
    return { changes: changesBetween(this.#loaded.settings, settings).map(shownChange), problems };
  }

  #inputWith(other?: OtherSettings): SettingsInput {
    const input = this.#input;
    return other === undefined
      ? input
      : { ...input, configPath: other.config ?? input.configPath, assignments: [...input.assignments, ...other.set] };
  }

  /** Reads the settings again, one reload after the other. All are checked before any is taken over; on an error the old ones stay. */
  #reload(by: string, other?: OtherSettings): Promise<ReloadReport> {
    const report = this.#reloading.then(async () => {
      if (this.#state === 'ready') this.#systemd.reloading();
      try {
        const done = await this.#takeSettings(other);
        // Invalid certificates are refused while the other changes apply, so a reload can have both records.
        if (done.refused.length === 0 || done.applied.length + done.needRestart.length > 0) this.#node?.noteReload(by, done);
        if (done.refused.length > 0) this.#node?.noteReload(by, { error: done.refused.join('; ') });
        return done;
      } catch (error) {
        this.#node?.noteReload(by, { error: describeError(error) });
        throw error;
      } finally {
        if (this.#state === 'ready') this.#systemd.ready();
      }
    });
    this.#reloading = report.catch(() => {});
    return report;
  }

  /** Applies the new contents of secret files, in turn with the reloads. It applies no other change of the settings. */
  #rotateSecrets(): Promise<void> {
    const rotated = this.#reloading.then(async () => {
      const changes = rotationsBetween(this.#loaded.settings, loadSettings(this.#input).settings);
      if (changes.length === 0 || this.#state !== 'ready') return;
      const settings = withLiveChanges(this.#loaded.settings, changes);
      const applied = changes.filter(({ isHot }) => isHot).map(({ path }) => path);
      const needRestart = changes.filter(({ isHot }) => !isHot).map(({ path }) => path);
      if (applied.length > 0) await this.#node?.takeSettings(settings, threadsOf(changes));
      this.#loaded = { ...this.#loaded, settings };
      const report: ReloadReport = { applied, needRestart, refused: [], changes: changes.map(shownChange), otherFile: '' };
      this.#node?.noteReload('secret file', report);
      this.#log.info('settings.rotated', 'secret files have changed', { applied, needRestart });
    });
    this.#reloading = rotated.catch(() => {});
    return rotated;
  }

  async #takeSettings(other?: OtherSettings): Promise<ReloadReport> {
    const input = this.#inputWith(other);
    const wanted = loadSettings(input);
    this.#warnOf(wanted);
    const inForce = this.#loaded.settings;
    const changes = changesBetween(inForce, wanted.settings);
    const settings = withLiveChanges(inForce, changes);
    const live = changes.filter(({ isHot }) => isHot);
    if (live.length > 0) await this.#node?.takeSettings(settings, threadsOf(changes));
    this.#logOutput.level = settings.log.level;
    this.#logOutput.format = this.#formatOf(settings.log.format);
    // What needs a restart keeps its old value here, so that status and the next reload speak of what is in force.
    const sources = new Map(this.#loaded.sources);
    for (const { path } of live) sources.set(path, wanted.sources.get(path) ?? { kind: 'default', where: '' });
    this.#loaded = { settings, sources, files: wanted.files, warnings: wanted.warnings };
    this.#secrets.follow(secretFilesOf(settings));
    const otherFile = other?.config != null && other.config !== resolve(settingsFileOf(this.#input) ?? '') ? other.config : '';
    this.#input = { ...this.#input, configPath: input.configPath }; // What --set said holds until the next reload.
    this.#waiting = changes.filter(({ isHot }) => !isHot).map(shownChange);
    const applied = live.map(({ path }) => path);
    const refused: string[] = [];
    for (const { listener, fault } of (await this.#node?.certificates.reload()) ?? []) {
      if (fault === null) applied.push(`certificates of ${listener}`);
      else refused.push(`${listener}: ${fault.line}`);
    }
    const report = { applied, needRestart: this.#waiting.map(({ path }) => path), refused, changes: changes.map(shownChange), otherFile };
    this.#log.info('settings.reloaded', 'settings reloaded', report);
    return report;
  }

  #formatOf(format: Settings['log']['format']): 'pretty' | 'json' {
    return format === 'auto' ? (this.#options.isTerminal ? 'pretty' : 'json') : format;
  }

  #report(): StatusReport {
    const { settings, sources, files } = this.#loaded;
    const node = this.#node;
    const described: Record<string, { value: unknown; source: string; where: string }> = {};
    for (const [path, { kind, where }] of sources)
      described[path] = { value: shownSetting(path, settingAt(settings, path)), source: kind, where };
    return {
      state: this.#state,
      pid: process.pid,
      version: this.#options.version,
      nodeVersion: process.version,
      nodeId: settings.node.id,
      uptimeMs: Math.round(process.uptime() * 1000),
      dataPath: settings.data_path,
      configFiles: files,
      listeners: node === null ? [] : listenerRows(node, settings),
      shards: node?.shardCount ?? 0,
      connections: node?.connections() ?? 0,
      transport: node?.transportKind ?? 'none yet',
      tlsEngine: node?.tlsEngine ?? 'none yet',
      webSocketEngine: node?.webSocketEngine ?? 'none yet',
      grpcAddress: node?.grpcAddress ?? '',
      httpAddress: node?.httpAddress ?? '',
      settings: described,
      waiting: this.#waiting,
      node: node?.status() ?? null,
    };
  }
}

/**
 * A test stops its broker directly after its clients. RocketMQ's client for Node.js is then still closing, and throws an uncaught error
 * if it loses its connection.
 */
async function letClientsClose(node: RunningNode): Promise<void> {
  for (let waitedMs = 0; waitedMs < CLOSING_GRACE_MS && node.connections() > 0; waitedMs += CLOSING_POLL_MS)
    await new Promise((resolve) => setTimeout(resolve, CLOSING_POLL_MS));
}

/** Returns the listeners of the protocols and those for management. */
function openListeners(node: RunningNode, settings: Settings): { readonly name: string; readonly url: string }[] {
  const scheme = settings.http.tls.enabled ? 'https' : 'http';
  return [
    ...node.listeners.map(({ name, url, host, port }) => ({ name, url, host, port })),
    { name: 'grpc', url: node.grpcAddress },
    { name: 'http', url: node.httpAddress === '' ? '' : `${scheme}://${node.httpAddress}` },
    { name: 'amqp.management', url: node.managementUrl ?? '' },
  ].filter(({ url }) => url !== '');
}

/** Without secrets. */
function shownChange({ path, before, after, why }: SettingChange): ShownChange {
  return { path, before: shownSetting(path, before), after: shownSetting(path, after), why };
}
