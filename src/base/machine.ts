import { readFileSync } from 'node:fs';
import { availableParallelism, totalmem } from 'node:os';
import { posix } from 'node:path';

/*
  The processors and the memory that this process may use: those of the machine, or less if a control group says so (cgroups(7)).
  Node.js reads only some CPU quotas, so the files are read here. A limit of any enclosing group counts too.
*/

export interface Machine {
  /** Processor time per second, in cores. A quota can make it a fraction. */
  readonly cpus: number;
  /** `cpus` rounded up: the threads that it is useful to run at once. */
  readonly cores: number;
  readonly memoryBytes: number;
}

/** Returns the text of a file, or '' if it cannot be read. */
export type ReadText = (path: string) => string;

interface Group {
  readonly version: 1 | 2;
  /** The group's directory and those of the groups around it, as far as they are visible. */
  readonly directories: readonly string[];
}

const USUAL_MOUNT = '/sys/fs/cgroup';

/** The limits as they were when this thread loaded. */
export const MACHINE: Machine = limitedMachine(availableParallelism(), totalmem(), readText);

export function limitedMachine(hostCores: number, hostMemoryBytes: number, read: ReadText): Machine {
  const memberships = read('/proc/self/cgroup');
  const mounts = read('/proc/self/mountinfo');
  const cpu = groupOf('cpu', memberships, mounts);
  const memory = groupOf('memory', memberships, mounts);
  const quotas = cpu.directories.map((directory) => {
    const [quota, period] =
      cpu.version === 2
        ? read(`${directory}/cpu.max`).split(' ')
        : [read(`${directory}/cpu.cfs_quota_us`), read(`${directory}/cpu.cfs_period_us`)];
    return Number(quota) / Number(period);
  });
  const files = memory.version === 2 ? ['memory.max', 'memory.high'] : ['memory.limit_in_bytes'];
  const limits = memory.directories.flatMap((directory) => files.map((file) => Number(read(`${directory}/${file}`))));
  // Version 1 also tells the lowest limit of the enclosing groups that a container cannot see.
  if (memory.version === 1)
    limits.push(Number(/^hierarchical_memory_limit (\d+)$/m.exec(read(`${memory.directories[0]}/memory.stat`))?.[1]));
  const cpus = lowestLimit(hostCores, quotas);
  return { cpus, cores: Math.ceil(cpus), memoryBytes: lowestLimit(hostMemoryBytes, limits) };
}

/** "max", -1 and a missing file all mean that there is no limit. */
function lowestLimit(host: number, limits: readonly number[]): number {
  return Math.min(host, ...limits.filter((limit) => limit > 0));
}

/** A controller belongs to version 1 if a line of /proc/self/cgroup names it, and otherwise to version 2. */
function groupOf(controller: string, memberships: string, mounts: string): Group {
  const lines = [...memberships.matchAll(/^\d+:([^:\n]*):(.*)$/gm)];
  const named = lines.find((line) => line[1].split(',').includes(controller));
  const version = named === undefined ? 2 : 1;
  const path = (named ?? lines.find((line) => line[1] === ''))?.[2] ?? '/';
  const directories: string[] = [];
  for (const { root, point } of mountsOf(version, controller, mounts)) {
    // A mount may show only a part of the hierarchy. If the group is outside it, the top of the mount is the best guess.
    const below = posix.relative(root, path);
    const names = below === '' || below.startsWith('..') || path.startsWith('/..') ? [] : below.split('/');
    for (let depth = names.length; depth >= 0; depth -= 1) directories.push(posix.join(point, ...names.slice(0, depth)));
  }
  return { version, directories };
}

/*
  mountinfo line => id parent device root point options [optional fields] - type source super-options       proc_pid_mountinfo(5)

  The usual place is tried as well, for sandboxes whose list of mounts is missing or is that of the host.
*/
function mountsOf(version: 1 | 2, controller: string, mounts: string): { readonly root: string; readonly point: string }[] {
  const found = [...mounts.matchAll(/^\S+ \S+ \S+ (\S+) (\S+) .* - (cgroup2?) \S+ (\S+)$/gm)]
    .filter((line) => (version === 2 ? line[3] === 'cgroup2' : line[3] === 'cgroup' && line[4].split(',').includes(controller)))
    .map((line) => ({ root: unescapeOctal(line[1]), point: unescapeOctal(line[2]) }));
  const usual = version === 2 ? USUAL_MOUNT : `${USUAL_MOUNT}/${controller}`;
  return found.some(({ point }) => point === usual) ? found : [...found, { root: '/', point: usual }];
}

function unescapeOctal(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 8)));
}

export function readText(path: string): string {
  if (process.platform !== 'linux') return '';
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return ''; // A group has only the files of its controllers.
  }
}
