import type { NodeSample } from '../../../admin/ports.js';
import { keysOf } from '../../../telemetry/metrics/slots.js';
import { ALARMS } from './alarm-kinds.js';
import type { Alarm } from './alarms.js';
import type { DiskOutlook } from './disk-forecast.js';
import { one } from './process-samples.js';

/** Returns one sample for every kind of alarm, so that a series exists before its alarm is first raised. */
export function alarmSamples(active: readonly Alarm[]): NodeSample {
  return {
    name: 'robustmq_alarms_active',
    kind: 'gauge',
    help: 'Active alarms, by name',
    samples: keysOf(ALARMS).map((alarm) => [{ alarm }, active.filter(({ name }) => name === alarm).length]),
  };
}

/** Returns no samples if the disk could not be measured. */
export function diskSamples(disk: DiskOutlook | null): NodeSample[] {
  if (disk === null) return [];
  const { freeBytes, totalBytes, fullInMs } = disk;
  return [
    one('robustmq_disk_total_bytes', 'gauge', 'Size of the file system of the data directory', totalBytes),
    one('robustmq_disk_free_bytes', 'gauge', 'Space on that file system that the broker can still use', freeBytes),
    one(
      'robustmq_disk_used_bytes',
      'gauge',
      'Space on that file system that is in use by any program, or reserved',
      totalBytes - freeBytes,
    ),
    one(
      'robustmq_disk_full_in_seconds',
      'gauge',
      'Forecast of the time until the disk is full and publishes are refused; +Inf if it is not filling',
      fullInMs === null ? Number.POSITIVE_INFINITY : fullInMs / 1000,
    ),
  ];
}
