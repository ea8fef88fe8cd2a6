import { inputError } from '../input-files.js';
import type { ImportPlan, Table } from '../plan.js';
import type { Section } from './config.js';

interface Limit {
  readonly option: string;
  readonly setting: string;
  readonly unit?: 'B' | 's';
  /** If this is above 0, Mosquitto's 0 and -1 mean no limit and become `max`. */
  readonly min: number;
  readonly max: number;
}

const MIB = 1024 * 1024;
const LIMITS: readonly Limit[] = [
  { option: 'max_inflight_messages', setting: 'inflight_max', min: 1, max: 65_535 },
  { option: 'max_queued_messages', setting: 'queue_messages_max', min: 1, max: 2 ** 30 },
  { option: 'max_queued_bytes', setting: 'queue_bytes_max', unit: 'B', min: 1, max: 2 ** 40 },
  { option: 'max_keepalive', setting: 'keep_alive_max', unit: 's', min: 0, max: 65_535 },
  { option: 'sys_interval', setting: 'sys_interval', unit: 's', min: 0, max: 86_400 },
  { option: 'global_max_connections', setting: 'connections_max', min: 1, max: 1_000_000 },
];
const SECONDS: Readonly<Record<string, number>> = { s: 1, h: 3600, d: 86_400, w: 7 * 86_400, m: 30 * 86_400, y: 365 * 86_400 };
const EXPIRY_SECONDS_MAX = 4_294_967_294;

/** Returns keys of [mqtt]. */
export function planLimits(plan: ImportPlan, global: Section, listeners: readonly Section[]): Table {
  // Mosquitto drops the newest message of a full queue, and readers of $SYS do not see the addresses and subscriptions of other clients.
  // Its acl_file refuses no subscription.
  const mqtt: Table = { queue_overflow: 'drop-newest', client_events: false, denied_subscriptions: 'grant' };
  const set = (section: Section, option: string, setting: string, value: unknown, difference = ''): void => {
    mqtt[setting] = value;
    const where = section.line(option)?.where ?? section.where;
    plan.note(difference === '' ? 'maps' : 'differs', where, `${option} becomes mqtt.${setting} = ${JSON.stringify(value)}${difference}`);
  };
  for (const { option, setting, unit, min, max } of LIMITS) {
    const given = global.integer(option);
    if (given === undefined) continue;
    const value = given < min ? max : Math.min(given, max);
    set(global, option, setting, unit === undefined ? value : `${value}${unit}`, value === given ? '' : ', the highest value');
  }
  const sizes = ['max_packet_size', 'message_size_limit'].map((option) => ({ option, bytes: global.integer(option) ?? 0 }));
  const size = sizes
    .filter(({ bytes }) => bytes > 0)
    .sort((left, right) => left.bytes - right.bytes)
    .at(0);
  if (size === undefined) plan.note('differs', global.where, 'packets are limited to 2 MB until you raise mqtt.packet_bytes_max');
  else {
    const bytes = Math.min(Math.max(size.bytes, 128), 256 * MIB);
    const isExact = size.option === 'max_packet_size' && bytes === size.bytes;
    set(global, size.option, 'packet_bytes_max', `${bytes}B`, isExact ? '' : ', which counts the whole packet');
    if (bytes > 32 * MIB) mqtt.output_bytes_max = `${2 * bytes}B`;
  }
  const retains = global.flag('retain_available');
  if (retains !== undefined) set(global, 'retain_available', 'retain_available', retains);
  const expiry = global.line('persistent_client_expiration');
  if (expiry === undefined)
    plan.note('differs', global.where, 'offline sessions expire after 7 days until you raise mqtt.session_expiry_max');
  else {
    const parts = /^(\d{1,10})([shdwmy])$/i.exec(global.words(expiry.key)[0]);
    if (parts === null) throw inputError(expiry.where, `${expiry.key} must be a number followed by h, d, w, m or y`);
    set(global, expiry.key, 'session_expiry_max', `${Math.min(Number(parts[1]) * SECONDS[parts[2].toLowerCase()], EXPIRY_SECONDS_MAX)}s`);
  }
  for (const [option, setting] of Object.entries({ max_qos: 'qos_max', max_topic_alias: 'topic_alias_max' })) {
    const values = listeners.map((listener) => listener.integer(option));
    const lowest = Math.min(...values.filter((value) => value !== undefined));
    const difference = values.every((value) => value === lowest) ? '' : ', for all listeners';
    if (Number.isFinite(lowest)) set(listeners[values.indexOf(lowest)], option, setting, lowest, difference);
  }
  return mqtt;
}
