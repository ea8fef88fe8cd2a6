import { z } from 'zod';
import { count, DAY, duration, percent, SECOND, size } from './forms.js';

/* Settings of what the node says of itself: alarms, the tree under $SYS, and what clients do. */

const MINUTE = 60 * SECOND;
const GIB = 2 ** 30;

export interface AlarmSettings {
  readonly enabled: boolean;
  /** Per cent of all cores. */
  readonly cpu_high: number;
  /** Per cent of the memory of the machine or its container. */
  readonly memory_high: number;
  /** Bytes. */
  readonly disk_free_low: number;
  /** Milliseconds; 0 turns the alarm off. */
  readonly disk_full_within: number;
  /** Per cent of mqtt.connections_max. */
  readonly connections_high: number;
  /** Milliseconds. */
  readonly certificate_expires_within: number;
  /** Milliseconds. */
  readonly connector_unavailable_for: number;
  /** Milliseconds that a state must last before its alarm is raised or cleared. */
  readonly hold: number;
  /** Milliseconds that the alarm of an event stays. */
  readonly event_stays: number;
  /** Alarms that are over and are remembered. */
  readonly history_max: number;
}

export const ALARMS_SCHEMA: z.ZodType<AlarmSettings, Record<string, unknown> | undefined> = z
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
    certificate_expires_within: duration(30 * DAY, 0, 3650 * DAY, 'Remaining validity of a certificate below which an alarm is raised'),
    connector_unavailable_for: duration(MINUTE, 0, DAY, 'Time that a sink or source must be unavailable to raise an alarm'),
    hold: duration(10 * SECOND, 0, DAY, 'Time that a condition must last before its alarm is raised or cleared'),
    event_stays: duration(10 * MINUTE, SECOND, 30 * DAY, 'Time that the alarm of an event, such as the restart of a shard, stays active'),
    history_max: count(1000, 0, 100_000, 'Resolved alarms that are kept in the history'),
  })
  .prefault({});

export interface SysSettings {
  /** Milliseconds; 0: nothing is published. */
  readonly sys_interval: number;
  readonly client_events: boolean;
}

/** Of mqtt. */
export const SYS_SHAPE: { readonly sys_interval: ReturnType<typeof duration>; readonly client_events: z.ZodDefault<z.ZodBoolean> } = {
  sys_interval: duration(60 * SECOND, 0, DAY, 'Interval at which statistics are published under $SYS; 0: never'),
  client_events: z.boolean().default(true).describe('Publish client events (connected, disconnected, subscribed, unsubscribed) under $SYS'),
};
