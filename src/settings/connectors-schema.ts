import { z } from 'zod';
import { parseAllowedTarget } from '../base/allowed-target.js';
import { count, MIB, size } from './forms.js';

/* The section [connectors]. */

export interface ConnectorsSection {
  /** 0: automatic. */
  readonly threads: number;
  /** `parseAllowedTarget` reads each entry. */
  readonly allow: readonly string[];
  readonly hold_bytes_max: number;
}

const ALLOWED_FORMS = 'a host, *.domain, address or network, each with an optional :port, or file:///folder';

export const CONNECTORS_SCHEMA: z.ZodType<ConnectorsSection, Partial<Record<keyof ConnectorsSection, unknown>>> = z.strictObject({
  threads: count(0, 0, 64, 'Threads that run sinks and sources; 0: automatic'),
  allow: z
    .array(z.string().refine((text) => parseAllowedTarget(text) !== null, `must be ${ALLOWED_FORMS}`))
    .max(1000)
    .default([])
    .describe(`What the connectors of tenants may reach: ${ALLOWED_FORMS}`),
  hold_bytes_max: size(4096 * MIB, 0, 2 ** 50, 'Bytes that a sink may keep in each partition beyond the retention of the stream'),
});
