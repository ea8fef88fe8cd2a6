import * as z from 'zod';
import type { JsonTable } from '../../protocols/amqp/operator/ports.js';
import type { Defaulted, Infer } from '../../settings/infer.js';
import { openObject } from './question.js';

/* Fields that several questions about AMQP have. */

export const NAME_LENGTH_MAX = 255;

export const vhostAsk = z.string().min(1).max(255).default('default').describe('Tenant, or the name of its vhost');

export const userAsk = z.string().max(65_535).default('').describe('Act with the permissions of this user');

export const matchAsk = z.string().max(255).default('').describe('Only names that match; * and ? are wildcards');

export function nameAsk(description: string): z.ZodString {
  return z.string().min(1).max(NAME_LENGTH_MAX).describe(description);
}

export function flagAsk(description: string, isOn = false): Defaulted<boolean> {
  return z.boolean().default(isOn).describe(description);
}

export const TABLE = z.record(z.string(), z.unknown());

export function tableAsk(description: string): Defaulted<JsonTable> {
  return z.record(z.string(), z.unknown()).default({}).describe(description);
}

export const inVhostFields = { tenant: z.string(), vhost: z.string() };

export const DECLARED = openObject({
  text: z.string(),
  isNew: z.boolean(),
  hasWarning: z.boolean().optional().describe('The text ends with a warning'),
});
export type Declared = Infer<typeof DECLARED>;
