import * as z from 'zod';
import { count, duration, SECOND, size } from './forms.js';
import type { Infer } from './infer.js';

/*
  What clients may use: [mqtt.limits]. Rates are per second and let a second's worth through at once; 0 is no limit. What is counted for an address,
  a user or the node is counted over all shards. Tenants have quotas in the catalogue.
*/

const RATE_MAX = 2 ** 30;
const COUNT_MAX = 10_000_000;

function rates(whose: string) {
  return {
    messages_per_second: count(0, 0, RATE_MAX, `Messages per second that ${whose} may publish; 0: no limit`),
    bytes_per_second: size(0, 0, RATE_MAX, `Bytes per second that ${whose} may publish; 0: no limit`),
    messages_out_per_second: count(0, 0, RATE_MAX, `Messages per second that are sent to ${whose}; 0: no limit`),
    bytes_out_per_second: size(0, 0, RATE_MAX, `Bytes per second that are sent to ${whose}; 0: no limit`),
  };
}

function sharedLimits(whose: string) {
  return z
    .strictObject({
      connections: count(0, 0, COUNT_MAX, `Open connections of ${whose}; 0: no limit`),
      connections_per_second: count(0, 0, RATE_MAX, `New connections per second of ${whose}; 0: no limit`),
      ...rates(whose),
    })
    .prefault({});
}

export const LIMITS_SCHEMA = z.strictObject({
  on_excess: z
    .enum(['pause', 'reject', 'disconnect'])
    .default('pause')
    .describe(
      'What happens to a publisher above a rate; pause: it is slowed down, reject: its messages are refused, disconnect: its connection is closed',
    ),
  client: z.strictObject(rates('one client')).prefault({}),
  address: sharedLimits('one address'),
  user: sharedLimits('one user'),
  node: sharedLimits('all clients of the node together'),
});
export type RateSettings = LimitSettings['client'];
export type SharedLimitSettings = LimitSettings['node'];
export type LimitSettings = Infer<typeof LIMITS_SCHEMA>;

export const OVERLOAD_SCHEMA = z.strictObject({
  enabled: z.boolean().default(true).describe('Shed load when the server cannot keep up'),
  lag_max: duration(2 * SECOND, 100, 60 * SECOND, "Delay of a shard's event loop above which it sheds load"),
  memory_max: size(
    0,
    0,
    2 ** 50,
    'Memory limit of the process; it sizes the buffers, and above it load is shed; 0: 90 % of the machine or container',
  ),
});
