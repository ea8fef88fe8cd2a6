import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/*
  Probes for what a test needs of the machine. Each returns the reason for a skip, or false if the test can run. They try the thing itself,
  because root in a container may not mount. CI fails at these reasons, since .ci/allowed-skips.txt does not list them.
*/

const reasons = new Map<string, string | false>();

export function withoutOpenssl(): string | false {
  return probeOnce('openssl', () => !succeeds('openssl', 'version') && 'openssl is not installed');
}

export function withoutGit(): string | false {
  return probeOnce('git', () => !succeeds('git', '--version') && 'git is not installed');
}

export function withoutMounts(): string | false {
  return probeOnce('mount', () => {
    const folder = mkdtempSync(join(tmpdir(), 'robustmq-probe-'));
    const isMounted = succeeds('mount', '-t', 'tmpfs', '-o', 'size=1m', 'tmpfs', folder);
    if (isMounted) succeeds('umount', '-l', folder);
    rmdirSync(folder);
    return !isMounted && 'needs root with the right to mount file systems';
  });
}

export function withoutMountNamespaces(): string | false {
  return probeOnce('mount namespace', () => !succeeds('unshare', '--mount', 'true') && 'needs root and unshare for a mount namespace');
}

/**
 * Skips the whole test file if there is a reason. It is for files that cannot be loaded or set up without the requirement, and comes before
 * their first test. bin/testing/run-files.mjs catches the error.
 */
export function skipFileIf(reason: string | false): void {
  if (reason !== false) throw Object.assign(new Error(reason), { code: 'SKIP_TEST_FILE' });
}

function probeOnce(name: string, probe: () => string | false): string | false {
  const reason = reasons.get(name) ?? probe();
  reasons.set(name, reason);
  return reason;
}

function succeeds(program: string, ...args: readonly string[]): boolean {
  // The sanitizers that some runs preload must not make a program look absent.
  return spawnSync(program, args, { stdio: 'ignore', env: { ...process.env, LD_PRELOAD: '' } }).status === 0;
}
