import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { isIP } from 'node:net';

const STATE_LISTEN = '0A';

/** Process id of a listener on this TCP port, for an error message; null if /proc does not say. */
export function portOwner(port: number): number | null {
  try {
    const inodes = new Set(['/proc/net/tcp', '/proc/net/tcp6'].flatMap((table) => listenersAt(table, port).map(({ inode }) => inode)));
    if (inodes.size === 0) return null;
    for (const entry of readdirSync('/proc')) {
      if (/^\d+$/.test(entry) && holdsSocket(entry, inodes)) return Number(entry);
    }
  } catch {
    // Without /proc the message names the port only.
  }
  return null;
}

/** Whether somebody listens there, or on all addresses, without asking anybody. False where /proc does not say. */
export function isPortTaken(host: string, port: number): boolean {
  const own = ADDRESSES.get(host) ?? (isIP(host) === 4 ? hexOf(host) : null);
  const conflicts = (address: string): boolean => /^0+$/.test(address) || own === 'all' || own === address;
  try {
    return ['/proc/net/tcp', '/proc/net/tcp6'].some((table) => listenersAt(table, port).some(({ address }) => conflicts(address)));
  } catch {
    return false; // As above.
  }
}

/** As the tables have them: each group of four bytes from its end. */
const ADDRESSES: ReadonlyMap<string, string> = new Map([
  ['0.0.0.0', 'all'],
  ['::', 'all'],
  ['localhost', '0100007F'],
  ['::1', '00000000000000000000000001000000'],
]);

function hexOf(address: string): string {
  const bytes = address.split('.').reverse();
  return bytes.map((byte) => Number(byte).toString(16).toUpperCase().padStart(2, '0')).join('');
}

/*
  /proc/net/tcp, columns by blanks: 0 number | 1 local address:port (hex) | 2 remote | 3 state | ... | 9 inode
*/
function listenersAt(table: string, port: number): { address: string; inode: string }[] {
  const suffix = `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  const listeners: { address: string; inode: string }[] = [];
  for (const line of readFileSync(table, 'latin1').split('\n').slice(1)) {
    const columns = line.trim().split(/\s+/);
    if (columns.length > 9 && columns[1].endsWith(suffix) && columns[3] === STATE_LISTEN)
      listeners.push({ address: columns[1].slice(0, -suffix.length), inode: columns[9] });
  }
  return listeners;
}

function holdsSocket(process: string, inodes: ReadonlySet<string>): boolean {
  try {
    for (const descriptor of readdirSync(`/proc/${process}/fd`)) {
      const target = linkOf(`/proc/${process}/fd/${descriptor}`);
      if (target.startsWith('socket:[') && inodes.has(target.slice(8, -1))) return true;
    }
  } catch {
    // Another user's process, or one that ended meanwhile.
  }
  return false;
}

/** A descriptor may be closed by now. That is always so for the one with which this process has listed its own. */
function linkOf(path: string): string {
  try {
    return readlinkSync(path);
  } catch {
    return '';
  }
}
