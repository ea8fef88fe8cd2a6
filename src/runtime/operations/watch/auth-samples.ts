import type { NodeSample } from '../../../admin/ports.js';
import { VERIFIED } from '../../../auth/passwords/verified-memory.js';
import { keysOf } from '../../../telemetry/metrics/slots.js';
import type { AuthStatus } from '../../serving/auth/orders.js';
import { one } from './process-samples.js';

/**
 * What `/metrics` says of passwords. How many clients were let in, and how long it took, is counted by the shards.
 * @param passwords counts, by VERIFIED.
 */
export function authSamples(status: AuthStatus | null, passwords: Float64Array): NodeSample[] {
  return [
    one('robustmq_passwords_waiting', 'gauge', 'Passwords that wait to be verified', status?.hashesWaiting ?? 0),
    {
      name: 'robustmq_passwords_total',
      kind: 'counter',
      help: 'Password checks, by outcome: hashed, answered from the cache, refused because the server was busy, or abandoned by the client',
      samples: keysOf(VERIFIED).map((outcome) => [{ outcome }, passwords[VERIFIED[outcome]]] as const),
    },
  ];
}
