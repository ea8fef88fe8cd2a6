import { type ChildProcessWithoutNullStreams, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { withoutMounts } from '../harness/requirements.js';
import { eventually } from '../resilience/deadline.js';
import { TEST_DISK } from './run-options.js';

/*
  File systems of our own: an ext4 in a file, whose power can be cut, and a small tmpfs, which can be full.

  A power cut is FS_IOC_SHUTDOWN with NOLOGFLUSH: the file system stops at once, what no fsync or fdatasync has brought to the disk is gone
  after the next mount. The ioctl is given by a python3 that waits for a line, so that the cut comes within a millisecond.

  An fdatasync that is in progress during the ioctl can report success although its data is lost. A real power cut would end the writer
  too, so the writer is stopped first and cannot acknowledge such a write. If it is to continue afterwards, the cut waits until each of its
  threads has left the kernel.
*/

const IMAGE_BYTES = 768 * 2 ** 20;
const CUTTER = `
import fcntl, glob, os, signal, struct, sys
fd = os.open(sys.argv[1], os.O_RDONLY)
print('ready', flush=True)
writer, continues = map(int, sys.stdin.readline().split())
def runs(stat):
    try:
        return open(stat).read().rsplit(') ', 1)[1][0] not in 'TZ'
    except (ProcessLookupError, FileNotFoundError):
        return False
try:
    if writer > 0:
        os.kill(writer, signal.SIGSTOP)
        while any(map(runs, glob.glob(f'/proc/{writer}/task/*/stat' if continues else f'/proc/{writer}/stat'))):
            os.sched_yield()
except ProcessLookupError:
    pass
fcntl.ioctl(fd, 0x8004587D, struct.pack('I', 2))
`;

function run(command: string, ...args: string[]): void {
  const { status, stderr, error } = spawnSync(command, args, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`${command} ${args.join(' ')}: ${error?.message ?? stderr.trim()}`);
}

/** Why power cannot be cut here; false if it can. Tried out with a file system that is thrown away. */
export async function powerGate(): Promise<string | false> {
  const reason = withoutMounts();
  if (reason !== false) return reason;
  try {
    const disk = Disk.create();
    try {
      disk.mount();
      await (await disk.armCut())();
      disk.unmount();
      return false;
    } finally {
      disk.dispose();
    }
  } catch (error) {
    return `needs loop devices, ext4 and python3: ${error instanceof Error ? error.message : error}`;
  }
}

/** An ext4 in a file. */
export class Disk {
  readonly mountPath: string;
  /** For the broker: exists as soon as the disk was mounted first. */
  readonly dataPath: string;
  readonly #folder: string;
  #isMounted = false;
  #cutter: ChildProcessWithoutNullStreams | null = null;

  private constructor() {
    this.#folder = mkdtempSync(join(TEST_DISK, 'robustmq-disk-'));
    this.mountPath = join(this.#folder, 'mounted');
    this.dataPath = join(this.mountPath, 'data');
  }

  static create(): Disk {
    const disk = new Disk();
    const image = join(disk.#folder, 'image');
    writeFileSync(image, '');
    truncateSync(image, IMAGE_BYTES);
    run('mkfs.ext4', '-q', '-F', image);
    mkdirSync(disk.mountPath);
    return disk;
  }

  mount(): void {
    run('mount', '-o', 'loop', join(this.#folder, 'image'), this.mountPath);
    this.#isMounted = true;
    mkdirSync(this.dataPath, { recursive: true });
  }

  unmount(): void {
    run('umount', this.mountPath);
    this.#isMounted = false;
  }

  /** Again from what is on the disk, as after a power cut. Nobody has a file open. */
  async remount(): Promise<void> {
    let reason: unknown;
    const isUnmounted = (): boolean => {
      try {
        this.unmount();
        return true;
      } catch (error) {
        reason = error; // Busy for a moment after its last user died.
        return false;
      }
    };
    await eventually('the disk is unmounted', isUnmounted, 60_000).catch(() => {
      throw reason;
    });
    // If another job created a mount namespace while the disk was mounted, its copy of the mount keeps the dead file system in use.
    // Removing the mount point detaches such copies, as mount_namespaces(7) describes.
    rmdirSync(this.mountPath);
    mkdirSync(this.mountPath);
    await eventually('nobody else has the disk', () => !this.#isInUse(), 60_000);
    this.mount();
  }

  #isInUse(): boolean {
    return spawnSync('losetup', ['-j', join(this.#folder, 'image')], { encoding: 'utf8' }).stdout !== '';
  }

  /** @returns a function that stops the process `writerPid`, if one is given, and cuts the power. It resolves when the power is off. */
  async armCut(): Promise<(writerPid?: number, continues?: boolean) => Promise<void>> {
    const cutter = spawn('python3', ['-c', CUTTER, this.mountPath]);
    this.#cutter = cutter;
    const ended = once(cutter, 'exit');
    const [word] = await Promise.race([once(cutter.stdout, 'data'), ended]);
    if (!String(word).startsWith('ready')) throw new Error(`python3 ended with ${word}`);
    return async (writerPid = 0, continues = false) => {
      cutter.stdin.write(`${writerPid} ${Number(continues)}\n`);
      const [code] = await ended;
      if (code !== 0) throw new Error(`FS_IOC_SHUTDOWN failed: python3 ended with ${code}`);
    };
  }

  dispose(): void {
    this.#cutter?.kill('SIGKILL');
    if (this.#isMounted) run('umount', '-l', this.mountPath);
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

/** A directory of `mebibytes` that is gone when the test ends. */
export function mountSmall(context: TestContext, mebibytes: number): string {
  const folder = mkdtempSync(join(TEST_DISK, 'robustmq-small-'));
  run('mount', '-t', 'tmpfs', '-o', `size=${mebibytes}m,mode=700`, 'tmpfs', folder);
  context.after(() => {
    run('umount', '-l', folder);
    rmSync(folder, { recursive: true, force: true });
  });
  return folder;
}
