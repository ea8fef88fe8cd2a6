import * as z from 'zod';
import { booleanOption, bytesOption, durationOption, integerOption } from '../options/forms.js';
import type { BatchLimits } from '../ports.js';

/** The options that every sink has. */
export interface DeliveryOptions {
  readonly batch: BatchLimits;
  readonly timeoutMs: number;
  readonly refusalsMax: number;
}

export const DELIVERY_OPTION_NAMES: readonly string[] = ['batch_rows', 'batch_bytes', 'linger', 'timeout', 'refusals_max', 'qos0'];

/** The shards read this option, because they decide what is stored. */
export const QOS0_OPTION: z.ZodType<boolean> = booleanOption(true, 'Store the QoS 0 messages of its topics even if their stream would not');

const HOUR_MS = 3_600_000;

export function deliveryForm({ rowsMax, bytesMax, lingerMs }: BatchLimits): z.ZodType<DeliveryOptions> {
  return z
    .object({
      batch_rows: integerOption(rowsMax, 1, 100_000, 'A batch is written when it has so many rows'),
      batch_bytes: bytesOption(bytesMax, 1, 64 * 2 ** 20, 'A batch is written when its payloads have this size'),
      linger: durationOption(lingerMs, 0, HOUR_MS, 'How long a batch that is not full waits for more rows'),
      timeout: durationOption(60_000, 100, HOUR_MS, 'How long connecting, or writing one batch, may take before it is tried again'),
      refusals_max: integerOption(1000, 0, 1_000_000_000, 'The sink waits after this many refusals in a row from many topics; 0: never'),
      qos0: QOS0_OPTION,
    })
    .transform((options) => ({
      batch: { rowsMax: options.batch_rows, bytesMax: options.batch_bytes, lingerMs: options.linger },
      timeoutMs: options.timeout,
      refusalsMax: options.refusals_max,
    }));
}
