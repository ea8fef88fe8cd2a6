import { z } from 'zod';
import type { JsonTable } from '../../protocols/amqp/operator/ports.js';

/* Fields that several questions about AMQP have. */

export const NAME_LENGTH_MAX = 255;

export const vhostAsk: z.ZodType<string> = z.string().min(1).max(255).default('default').describe('Tenant, or the name of its vhost');

export const userAsk: z.ZodType<string> = z.string().max(1024).default('').describe('Act with the permissions of this user');

export const matchAsk: z.ZodType<string> = z.string().max(255).default('').describe('Only names that match; * and ? are wildcards');

export function nameAsk(description: string): z.ZodType<string> {
  return z.string().min(1).max(NAME_LENGTH_MAX).describe(description);
}

export function flagAsk(description: string, isOn = false): z.ZodType<boolean> {
  return z.boolean().default(isOn).describe(description);
}

export const TABLE: z.ZodType<JsonTable> = z.record(z.string(), z.unknown());

export function tableAsk(description: string): z.ZodType<JsonTable> {
  return z.record(z.string(), z.unknown()).default({}).describe(description);
}

export const inVhostFields: { readonly tenant: z.ZodString; readonly vhost: z.ZodString } = { tenant: z.string(), vhost: z.string() };

export interface Declared {
  readonly text: string;
  readonly isNew: boolean;
}

export const DECLARED: z.ZodType<Declared> = z.looseObject({ text: z.string(), isNew: z.boolean() });
