import { type ReadText, readText } from './machine.js';

/** The limits of getrlimit(2), as the kernel shows them: the soft limit stands first. */
const OPEN_FILES = /^Max open files +(\d+)/m;

/** The limit of open files of a process, or null if it is not known. */
export function descriptorLimit(pid: number | 'self' = 'self', read: ReadText = readText): number | null {
  const limit = OPEN_FILES.exec(read(`/proc/${pid}/limits`))?.[1];
  return limit === undefined ? null : Number(limit);
}

/** The numbers of a kernel setting such as `net.ipv4.tcp_mem`. There are none if the kernel lacks it or hides it. */
export function sysctlOf(name: string, read: ReadText = readText): number[] {
  return (read(`/proc/sys/${name.replaceAll('.', '/')}`).match(/\d+/g) ?? []).map(Number);
}
