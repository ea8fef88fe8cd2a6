import * as z from 'zod';
import { count, DAY, duration, percent, SECOND, size } from './forms.js';
import type { Infer } from './infer.js';

/* Settings of what the node says of itself: alarms, the tree under $SYS, and what clients do. */

const MINUTE = 60 * SECOND;
const GIB = 2 ** 30;

export const ALARMS_SCHEMA = z
  .strictObject({
    enabled: z.boolean().default(true).describe('Raise alarms'),
    cpu_high: percent(80, 'CPU use of the process that raises an alarm, as a share of all cores'),
    memory_high: percent(80, 'Memory use that raises an alarm, as a share of the machine or container'),
    disk_free_low: size(GIB, 0, 2 ** 50, 'Free disk space at data_path below which an alarm is raised'),
    disk_full_within: duration(
      6 * 60 * MINUTE,
      0,
      365 * DAY,
      'Forecast time until the disk is full below which an alarm is raised; 0: never',
    ),
    connections_high: percent(90, 'Open connections that raise an alarm, as a share of mqtt.connections_max'),
    limit_high: percent(90, 'Use that raises an alarm, as a share of a limit of stored things or of a quota of a tenant'),
    certificate_expires_within: duration(30 * DAY, 0, 3650 * DAY, 'Remaining validity of a certificate below which an alarm is raised'),
    connector_unavailable_for: duration(MINUTE, 0, DAY, 'Time that a sink or source must be unavailable to raise an alarm'),
    hold: duration(10 * SECOND, 0, DAY, 'Time that a condition must last before its alarm is raised or cleared'),
    event_stays: duration(10 * MINUTE, SECOND, 30 * DAY, 'Time that the alarm of an event, such as the restart of a shard, stays active'),
    history_max: count(1000, 0, 100_000, 'Resolved alarms that are kept in the history'),
  })
  .prefault({});
export type AlarmSettings = Infer<typeof ALARMS_SCHEMA>;

/** Of mqtt. */
export const SYS_SHAPE = {
  sys_interval: duration(60 * SECOND, 0, DAY, 'Interval at which statistics are published under $SYS; 0: never'),
  client_events: z.boolean().default(true).describe('Publish client events (connected, disconnected, subscribed, unsubscribed) under $SYS'),
};
