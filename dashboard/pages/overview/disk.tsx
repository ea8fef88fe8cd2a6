import type { JSX } from 'preact';
import type { DiskRow } from '../../../src/admin/questions/overview.js';
import { linkToCause } from '../../parts/causes.js';
import { duration, share, size, sizeRate } from '../../parts/numbers.js';
import { Box, Facts, State, type Tone } from '../../parts/page.js';
import type { Stat } from '../../parts/stats.js';
import { Usage } from '../../parts/usage.js';
import { t } from '../../texts/texts.js';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** The server needs this long for its first forecast. */
const MEASURING_MS = 120_000;

export function diskStat(disk: DiskRow | null): Stat {
  const stat = { label: t.disk.used, link: linkToCause('streams') };
  if (disk === null) return { ...stat, value: share(null) };
  const { totalBytes, freeBytes, fullInMs } = disk;
  const about = fullInMs === null ? t.disk.freeOf(size(freeBytes)) : fullInMs === 0 ? t.disk.isFull : t.disk.fullIn(duration(fullInMs));
  return { ...stat, value: share(1 - freeBytes / totalBytes), about, tone: toneOf(disk) };
}

/** The file system of the data directory. */
export function Disk({ disk }: { readonly disk: DiskRow }): JSX.Element {
  const { totalBytes, freeBytes, reservedBytes, fillBytesPerSecond, fullInMs, observedMs } = disk;
  const calm = observedMs < MEASURING_MS ? t.disk.measuring : t.disk.notFilling;
  const untilFull = fullInMs === null ? calm : fullInMs === 0 ? t.disk.isFull : duration(fullInMs);
  return (
    <Box title={t.disk.title} side={<a href={linkToCause('streams')}>{t.causes.streams}</a>}>
      <Usage label={t.disk.used} used={totalBytes - freeBytes} limit={totalBytes} format={size} />
      <Facts
        facts={[
          [t.disk.free, size(freeBytes)],
          [t.disk.reserve, t.disk.reserveAbout(size(reservedBytes))],
          [t.disk.growth, fillBytesPerSecond > 0 ? sizeRate(fillBytesPerSecond) : calm],
          [
            t.disk.untilFull,
            <State key="full" tone={toneOf(disk)}>
              {untilFull}
            </State>,
          ],
        ]}
      />
    </Box>
  );
}

function toneOf({ fullInMs }: DiskRow): Tone {
  if (fullInMs === null || fullInMs >= DAY_MS) return 'plain';
  return fullInMs < HOUR_MS ? 'bad' : 'warning';
}
