import { descriptorLimit, sysctlOf } from '../base/kernel-limits.js';
import { MACHINE, type ReadText, readText } from '../base/machine.js';
import type { Problem } from './layers.js';
import type { LoadedSettings } from './parse.js';
import { CONNECTIONS_DEFAULT } from './schema.js';

/* Compares the machine with the number of connections that the settings ask for. docs/production.md has the same values. */

/** The backlog with which the native listeners listen (native-bindings/src/acceptor.h). */
const BACKLOG = 4096;
/** A connected device with a persistent session. */
const CONNECTION_BYTES = 21 * 1024;
const MIB = 2 ** 20;

interface KernelNeed {
  readonly name: string;
  /** Which of the setting's numbers is compared. */
  readonly index?: number;
  readonly least: (connections: number) => number;
  /** The effect of a value that is too low. */
  readonly effect: string;
}

const KERNEL_NEEDS: readonly KernelNeed[] = [
  { name: 'fs.file-max', least: (connections) => connections, effect: 'the machine runs out of open files' },
  { name: 'fs.epoll.max_user_watches', least: (connections) => connections, effect: 'further connections are closed at once' },
  { name: 'net.core.somaxconn', least: (connections) => Math.min(connections, BACKLOG), effect: 'clients that connect together time out' },
  {
    name: 'net.ipv4.tcp_max_syn_backlog',
    least: (connections) => Math.min(connections, BACKLOG),
    effect: 'clients that connect together need SYN cookies or time out',
  },
  {
    name: 'net.netfilter.nf_conntrack_max',
    least: (connections) => connections,
    effect: 'the firewall drops the packets of further connections',
  },
  {
    name: 'net.ipv4.tcp_mem',
    index: 1,
    least: (connections) => connections,
    effect: 'one page of buffer for each connection slows all of TCP',
  },
];

/**
 * Returns a warning for each limit that is too low. The default of `limits.connections_max` is only a ceiling, which few machines reach
 * or need to, so it is not compared.
 * @param pid the process whose limit of open files counts.
 */
export function doubtsOfMachine(
  { settings, sources }: Pick<LoadedSettings, 'settings' | 'sources'>,
  pid: number | 'self' = 'self',
  read: ReadText = readText,
  memoryBytes: number = MACHINE.memoryBytes,
): Problem[] {
  const connections = settings.mqtt.connections_max;
  if (connections === CONNECTIONS_DEFAULT) return [];
  const doubts: string[] = [];
  const descriptors = descriptorLimit(pid, read);
  const descriptorsNeeded = connections + settings.runtime.descriptors_reserved;
  if (descriptors !== null && descriptors < descriptorsNeeded) {
    const whose = pid === 'self' ? 'this process' : 'the running server';
    doubts.push(`a limit of ${descriptorsNeeded} open files, but ${whose} has ${descriptors}: further clients are refused`);
  }
  for (const { name, index = 0, least, effect } of KERNEL_NEEDS) {
    const value = sysctlOf(name, read).at(index);
    const what = index === 0 ? name : `value ${index + 1} of ${name}`;
    if (value !== undefined && value < least(connections))
      doubts.push(`${what} to be ${least(connections)}, but it is ${value}: ${effect}`);
  }
  if (memoryBytes < connections * CONNECTION_BYTES) {
    const [needed, present] = [connections * CONNECTION_BYTES, memoryBytes].map((bytes) => Math.round(bytes / MIB));
    doubts.push(`about ${needed} MiB of memory if the clients have persistent sessions, but there are ${present} MiB`);
  }
  const where = sources.get('mqtt.connections_max')?.where ?? '';
  return doubts.map((doubt) => ({ where, what: `limits.connections_max = ${connections} needs ${doubt}; see docs/production.md` }));
}
