import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { FREE_PORTS, PLAIN_MQTT } from '../../robust-bench/free-ports.js';

const MAIN = fileURLToPath(new URL('../../../src/main.js', import.meta.url));
const LISTENING = /mqtt:\/\/[\w.]+:(\d+)/;
const PAGE_BYTES = 4096;

/** A broker on a data directory that outlives it. */
export class NodeProcess {
  readonly port: number;
  readonly readyMs: number;
  readonly #child: ChildProcess;

  static start(dataPath: string, ...settings: readonly string[]): Promise<NodeProcess> {
    return NodeProcess.startFrom(MAIN, dataPath, ...settings);
  }

  /** @param main of this or another build. */
  static async startFrom(main: string, dataPath: string, ...settings: readonly string[]): Promise<NodeProcess> {
    // An older build refuses the settings of protocols that it does not have.
    const ports = FREE_PORTS.filter((setting) => main === MAIN || /^(mqtt|grpc|http)\./.test(setting));
    const all = [`data_path=${dataPath}`, ...ports, ...PLAIN_MQTT, ...settings];
    const beganMs = performance.now();
    const child = spawn(process.execPath, [main, 'start', '--foreground', ...all.flatMap((setting) => ['--set', setting])], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let text = '';
    const port = await new Promise<number>((resolve, reject) => {
      const read = (chunk: Buffer): void => {
        text += chunk.toString();
        const match = LISTENING.exec(text);
        if (match !== null) resolve(Number(match[1]));
      };
      child.stdout.on('data', read);
      child.stderr.on('data', read);
      child.once('exit', (code) => reject(new Error(`the broker ended with ${code}: ${text}`)));
    });
    return new NodeProcess(child, port, performance.now() - beganMs);
  }

  private constructor(child: ChildProcess, port: number, readyMs: number) {
    this.#child = child;
    this.port = port;
    this.readyMs = readyMs;
  }

  /** Resident memory, and how much of it is not mapped from files. */
  memory(): { readonly residentBytes: number; readonly ownBytes: number } {
    const [, resident, shared] = readFileSync(`/proc/${this.#child.pid}/statm`, 'latin1').split(' ').map(Number);
    return { residentBytes: resident * PAGE_BYTES, ownBytes: (resident - shared) * PAGE_BYTES };
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  async end(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const exit = once(this.#child, 'exit');
    this.#child.kill(signal);
    await exit;
  }
}

/** Bytes that the files below a directory take on the disk. @param paths selects the files. */
export function diskBytes(directory: string, paths = /./): number {
  let bytes = 0;
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
    const stats = statSync(join(directory, name), { throwIfNoEntry: false });
    if (stats?.isFile() === true && paths.test(name)) bytes += stats.blocks * 512;
  }
  return bytes;
}
