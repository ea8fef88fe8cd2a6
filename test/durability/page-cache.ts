import { execFileSync } from 'node:child_process';
import { readdirSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { TEST_DISK } from './run-options.js';

const EXT4 = 0xef53;
const XFS = 0x5846_5342;

/** Why a test that needs `evict` is skipped, or false. */
export const UNLESS_EVICTABLE: string | false = ![EXT4, XFS].includes(statfsSync(TEST_DISK).type) && 'needs ext4 or XFS';

/** The system forgets the long commits below this folder: whoever reads them waits for the disk. */
export function evict(folder: string): void {
  for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' }))
    if (name.endsWith('.data')) execFileSync('dd', [`if=${join(folder, name)}`, 'iflag=nocache', 'count=0', 'status=none']);
}
