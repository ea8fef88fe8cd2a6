import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync, renameSync, rmSync, statfsSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../harness/hosts.js';
import { runProgram, until } from './waiting.js';

/** The image is sparse. It is larger than the free space below which the settings raise an alarm. */
const DISK_SIZE = '12G';
const MIB = 2 ** 20;
/** A machine with two cores would run one shard. */
const SHARDS = ['--set', 'runtime.shards=3'];

/** A server with its own address, disk, installation of the npm package and settings folder. */
export class Machine {
  readonly name: string;
  readonly address: string;
  readonly dataPath: string;
  readonly settingsPath: string;
  /** The path of the package that is installed. */
  tarball = '';
  readonly #host: Host;
  readonly #folder: string;
  #server: ChildProcess | null = null;
  #crash: string | null = null;

  constructor(name: string, host: Host, siteFolder: string) {
    this.name = name;
    this.address = host.address;
    this.#host = host;
    this.#folder = join(siteFolder, name);
    this.dataPath = this.#path('disk/robustmq');
    this.settingsPath = this.#path('etc/server.toml');
    for (const folder of ['disk', 'etc']) mkdirSync(this.#path(folder), { recursive: true });
    writeFileSync(this.#path('server.log'), '');
  }

  /** The warnings and errors that its servers have logged, except that the short-lived test certificates will expire. */
  get warnings(): string[] {
    return this.#log()
      .split('\n')
      .filter((line) => line !== '' && !line.startsWith('{"level":"info"') && !line.includes('"certificate-expiring"'));
  }

  /** A process or thread that has ended without being told to. */
  get crashes(): string[] {
    const deaths = this.warnings.filter((line) => /"event":"([\w.-]+\.died|hub\.violation)"/.test(line));
    return [...(this.#crash === null ? [] : [this.#crash]), ...deaths].map((text) => `${this.name}: ${text}`);
  }

  async mountDisk(): Promise<void> {
    await runProgram(['mkfs.ext4', '-q', '-m', '0', this.#path('disk.img'), DISK_SIZE]);
    await runProgram(['mount', '-o', 'loop,noinit_itable', this.#path('disk.img'), this.#path('disk')]);
  }

  async install(tarball: string): Promise<void> {
    await runProgram(['npm', 'install', '--global', '--no-audit', '--no-fund', '--prefer-offline', '--prefix', this.#path('usr'), tarball]);
    this.tarball = tarball;
  }

  /** Creates or replaces a file beside the settings file. */
  putFile(name: string, content: string): void {
    writeFileSync(this.#path('etc/new'), content, { mode: 0o600 });
    renameSync(this.#path('etc/new'), this.#path(`etc/${name}`));
  }

  /** Runs robust-ctl in the folder of the settings file. */
  ctl(...words: readonly string[]): Promise<string> {
    return runProgram([...this.#command('robust-ctl'), ...words, '--config', this.settingsPath], this.#path('etc'));
  }

  server(...words: readonly string[]): Promise<string> {
    return runProgram([...this.#command('robust-server'), ...words]);
  }

  /** Checks the settings, starts the server as its systemd unit does, and waits until it is ready. */
  async start(): Promise<void> {
    await this.server('check', this.settingsPath, ...SHARDS);
    const logged = this.#log().length;
    const log = openSync(this.#path('server.log'), 'a');
    const [program, ...words] = [...this.#command('robust-server'), 'start', this.settingsPath, '--foreground', ...SHARDS];
    const server = spawn(program, words, { stdio: ['ignore', log, log] });
    closeSync(log);
    this.#server = server;
    server.once('exit', (code, signal) => {
      if (this.#server !== server) return;
      this.#server = null;
      this.#crash = `the server has ended with ${code ?? signal}`;
    });
    await until(`${this.name} is ready`, () => {
      assert.deepEqual(this.crashes, []);
      return this.#log().includes('"server.ready"', logged) ? [] : ['it has not logged server.ready'];
    });
  }

  async stop(): Promise<void> {
    assert.equal(await this.#signal('SIGTERM'), 0, `the exit code of ${this.name}`);
  }

  async kill(): Promise<void> {
    await this.#signal('SIGKILL');
  }

  /** Another program takes the disk to its last byte. */
  async fillDisk(): Promise<void> {
    const { bavail, bsize } = statfsSync(this.#path('disk'));
    await runProgram(['fallocate', '-l', String(bavail * bsize - 32 * MIB), this.#path('disk/filler')]);
    const filler = openSync(this.#path('disk/filler'), 'a');
    const block = Buffer.alloc(bsize);
    assert.throws(
      () => {
        for (;;) writeSync(filler, block);
      },
      { code: 'ENOSPC' },
    );
    closeSync(filler);
  }

  freeDisk(): void {
    rmSync(this.#path('disk/filler'));
  }

  async close(): Promise<void> {
    await this.kill();
    await runProgram(['umount', '-l', this.#path('disk')]).catch(() => {}); // A machine that was never used has no disk.
  }

  async #signal(signal: NodeJS.Signals): Promise<number | null> {
    const server = this.#server;
    if (server === null) return null;
    this.#server = null;
    server.kill(signal);
    const [code] = await once(server, 'exit');
    return code;
  }

  #command(program: string): string[] {
    return [...this.#host.prefix, this.#path(`usr/bin/${program}`)];
  }

  #log(): string {
    return readFileSync(this.#path('server.log'), 'utf8');
  }

  #path(name: string): string {
    return join(this.#folder, name);
  }
}
