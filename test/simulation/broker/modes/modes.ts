import { SeededRandom } from '../../../../src/base/random.js';
import { SHARED_STRATEGY_SCHEMA } from '../../../../src/settings/shared-schema.js';

/*
  The settings that select another path through the broker. Each seed draws a value for each of them, so the paths also meet each other.
  A value that is listed twice is twice as likely. The values have the units of parsed settings, and may be below what operators can set.
*/

export const DRAWN_SETTINGS = {
  // With more than 16 log groups, a wildcard is watched in only some of them.
  'journal.groups': [16, 16, 16, 24, 32, 32, 128],
  'journal.pending_bytes_max': [2 ** 10, 2 ** 26, 2 ** 26],
  'kafka.partition_blocks': [true, true, false],
  'mqtt.sleep_after': [0, 0, 0, 300, 10_000],
  'mqtt.filter_shapes_from': [0, 0, 1, 16],
  'mqtt.filter_indexes_max': [0, 1, 32_768],
  'mqtt.retained_collect_rate': [0, 1, 1, 2500],
  'mqtt.shared_subscription_strategy': ['round-robin', 'round-robin', ...SHARED_STRATEGY_SCHEMA.unwrap().options],
  'mqtt.slow_subscriptions.enabled': [false, false, true],
  'mqtt.client_events': [true, false],
  // These are for the built-in streams.
  'streams[].partitions': [1, 3, 16, 16, 40],
} as const satisfies Readonly<Record<string, readonly (number | boolean | string)[]>>;

export type Modes = { readonly [Path in keyof typeof DRAWN_SETTINGS]?: (typeof DRAWN_SETTINGS)[Path][number] };

/** The number of log groups of a plan that has drawn none. */
export const GROUPS = 16;

export function drawModes(seed: number): Modes {
  const random = new SeededRandom(seed ^ 0x30de5);
  return Object.fromEntries(Object.entries(DRAWN_SETTINGS).map(([path, values]) => [path, values[random.below(values.length)]]));
}

export function groupsOf({ modes }: { readonly modes?: Modes }): number {
  return modes?.['journal.groups'] ?? GROUPS;
}
