import { DiskMeter, type DiskSpace } from '../../../storage/disk-space.js';

const BYTES_PER_MIB = 2 ** 20;

/** What a process without privileges may still write there; null: the directory is gone, and the next write fails. */
export function freeBytesOf(directory: string): number | null {
  return diskOf(directory)?.freeBytes ?? null;
}

/** The disk of a directory; null: the directory is gone. */
export function diskOf(directory: string): DiskSpace | null {
  try {
    return new DiskMeter(directory).measure();
  } catch {
    return null;
  }
}

export function mibText(bytes: number): string {
  return `${Math.round(bytes / BYTES_PER_MIB)} MiB`;
}

/** What status, health and alarms say of it. */
export function fullDiskText(directory: string, free: number | null, freeSpaceMin: number): string {
  const room = free === null ? '' : ` (${mibText(free)} are free, ${mibText(freeSpaceMin)} are needed)`;
  return `RMQ-1019 the disk of ${directory} is full${room}: publishes are refused until space is freed`;
}
