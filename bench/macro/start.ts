import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { FREE_PORTS } from '../robust-bench/free-ports.js';

/*
  What a start costs: CPU of the whole process until it is ready, time and memory. Each program is started with a fresh data directory, and again with the
  same one. Others are builds to compare with, started in turns, as machines are busy in turns, too.

    node dist/bench/macro/start.js [rounds] [dist/src/main.js of another checkout]...
*/

const OURS = fileURLToPath(new URL('../../../bin/robust-server', import.meta.url));
/** Of /proc/PID/stat. */
const TICKS_PER_SECOND = 100;
/** Memory is looked at when the start has settled. */
const SETTLED_MS = 1500;

interface Start {
  readonly cpuSeconds: number;
  readonly milliseconds: number;
  readonly residentMib: number;
}

async function start(program: string, dataPath: string): Promise<Start> {
  const settings = [...FREE_PORTS, `data_path=${dataPath}`].flatMap((setting) => ['--set', setting]);
  const startedMs = performance.now();
  const child = spawn(process.execPath, [program, 'start', '--foreground', ...settings], { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
  const exit = once(child, 'exit');
  await Promise.race([once(child, 'message'), exit]);
  const milliseconds = performance.now() - startedMs;
  const fields = readFileSync(`/proc/${child.pid}/stat`, 'utf8').split(') ')[1].split(' ');
  const cpuSeconds = (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
  await delay(SETTLED_MS);
  const residentKib = Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'))?.[1]);
  child.kill('SIGTERM');
  await exit;
  return { cpuSeconds, milliseconds, residentMib: residentKib / 1024 };
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1];
}

const [rounds = '5', ...others] = process.argv.slice(2);
const programs = [OURS, ...others.map((path) => resolve(path))];
const starts = new Map<string, Start[]>();
for (let round = 0; round < Number(rounds); round += 1) {
  for (const program of programs) {
    const dataPath = mkdtempSync(join(tmpdir(), 'robust-bench-'));
    for (const kind of ['first', 'again']) {
      const name = `${program}, ${kind}`;
      starts.set(name, [...(starts.get(name) ?? []), await start(program, dataPath)]);
    }
    rmSync(dataPath, { recursive: true, force: true });
  }
}
for (const [name, all] of starts) {
  const cpu = median(all.map(({ cpuSeconds }) => cpuSeconds)).toFixed(2);
  const wall = median(all.map(({ milliseconds }) => milliseconds)).toFixed(0);
  const resident = median(all.map(({ residentMib }) => residentMib)).toFixed(0);
  process.stdout.write(`${cpu} s of CPU, ${wall} ms, ${resident} MiB   ${name}\n`);
}
