import * as z from 'zod';
import { MACHINE } from '../base/machine.js';
import { BUILT_IN_SOURCES, UNVERIFIED_SOURCE } from './auth-chain.js';
import { authSourceSchema } from './auth-source-schema.js';
import { count, DAY, duration, SECOND } from './forms.js';
import type { Infer } from './infer.js';

/* Who is let in: which sources are asked in which order, and what a node does with those who fail. Durations are milliseconds. */

/** A common Argon2 hash takes up to 64 MiB while it is computed. Together the threads then take an eighth of the memory. */
const HASHING_THREAD_BYTES = 512 * 2 ** 20;
/** After a restart everybody comes at once, and a password costs some 15 ms of a core. */
const HASHING_THREADS = Math.max(1, Math.floor(Math.min(64, MACHINE.cores / 2, MACHINE.memoryBytes / HASHING_THREAD_BYTES)));

const SOURCES_MAX = 32;
const LISTENERS_MAX = 64;

const anonymous = z
  .union([z.boolean(), z.enum(['auto', 'true', 'false'])])
  .transform((value) => (typeof value === 'string' && value !== 'auto' ? value === 'true' : value))
  .default('auto')
  .meta({ usually: '"auto"' });

const chain = z.array(z.string().min(1).max(64)).max(SOURCES_MAX);

const listener = z.strictObject({
  name: z.string().min(1).max(64).describe('Name of the listener, such as mqtt.tls'),
  chain: chain.default([]).describe('Authentication sources of this listener, in order; empty: as auth.chain'),
  anonymous: anonymous.describe('Allow anonymous clients on this listener; auto: as auth.anonymous'),
});

export const AUTH_SCHEMA = z.strictObject({
  anonymous: anonymous.describe(
    'Allow anonymous clients; auto: only until the first user or authentication source, and never if security.profile is hardened',
  ),
  chain: chain.default([...BUILT_IN_SOURCES]).describe('Authentication sources, in the order in which they are tried'),
  methods: z
    .array(z.enum(['SCRAM-SHA-256', 'SCRAM-SHA-512']))
    .default(['SCRAM-SHA-256', 'SCRAM-SHA-512'])
    .describe('SCRAM methods that MQTT 5 clients may use with built-in users'),
  refresh: duration(4 * SECOND, 0, 3600 * SECOND, 'Interval at which accounts of connected clients are checked again; 0: never'),
  requests_max: count(10_000, 1, 1_000_000, 'Clients of one shard that may wait for authentication'),
  answer_within: duration(
    8 * SECOND,
    100,
    3600 * SECOND,
    'Longest wait of a login that is not held; clients that would wait longer are told at once that the server is busy',
  ),
  mqtt_wait_max: duration(
    600 * SECOND,
    0,
    DAY,
    'Longest time for which an MQTT login is held when logins queue up, instead of being refused as busy; 0: as other protocols',
  ),
  mqtt_waiting_max: count(100_000, 1, 1_000_000, 'MQTT logins that one shard may hold, in addition to auth.requests_max'),
  hashing_threads: count(HASHING_THREADS, 1, 64, 'Threads that verify passwords, at a low priority').meta({ usually: 'half the cores' }),
  hashes_waiting_max: count(10_000, 1, 100_000, 'Passwords that may wait for verification, apart from those of held MQTT logins'),
  failures_max: count(5, 1, 1000, 'Failed logins of one account from one address before further attempts are delayed'),
  backoff: duration(SECOND, 0, 3600 * SECOND, 'First delay after too many failed logins; it doubles with each further one; 0: none'),
  backoff_max: duration(60 * SECOND, 0, DAY, 'Longest delay after failed logins'),
  sources: z
    .array(z.lazy(() => authSourceSchema()))
    .max(SOURCES_MAX)
    .default([])
    .describe('Authentication sources in addition to the built-in ones (certificate, psk, users)'),
  listeners: z.array(listener).max(LISTENERS_MAX).default([]).describe('Listeners with authentication settings of their own'),
});
export type AuthSettings = Infer<typeof AUTH_SCHEMA>;

/** What is wrong with the parts together. @param listeners that there are. */
export function faultsOfAuth(auth: AuthSettings, listeners: readonly string[]): readonly (readonly [path: string, what: string])[] {
  const faults: (readonly [string, string])[] = [];
  const names = auth.sources.map(({ name }) => name);
  const builtIn = [...BUILT_IN_SOURCES, UNVERIFIED_SOURCE];
  const known = [...builtIn, ...names];
  for (const name of new Set(known.filter((one, at) => known.indexOf(one) !== at)))
    faults.push(['auth.sources', builtIn.includes(name) ? `"${name}" is the name of a built-in source` : `"${name}" is defined twice`]);
  const lookAt = (path: string, chainHere: readonly string[]): void => {
    for (const name of chainHere) if (!known.includes(name)) faults.push([path, `there is no source "${name}"`]);
    if (new Set(chainHere).size < chainHere.length) faults.push([path, 'names a source twice']);
  };
  lookAt('auth.chain', auth.chain);
  const own = auth.listeners.map(({ name }) => name);
  for (const { name, chain: chainHere } of auth.listeners) {
    if (!listeners.includes(name)) faults.push(['auth.listeners', `there is no listener "${name}"`]);
    lookAt('auth.listeners', chainHere);
  }
  if (new Set(own).size < own.length) faults.push(['auth.listeners', 'names a listener twice']);
  for (const source of auth.sources)
    for (const name of source.listeners)
      if (!listeners.includes(name)) faults.push(['auth.sources', `"${source.name}": there is no listener "${name}"`]);
  if (auth.backoff > auth.backoff_max) faults.push(['auth.backoff', 'is longer than auth.backoff_max']);
  return faults;
}
