import * as z from 'zod';
import { DESTINATION_FORMS, type DestinationOptions, hasOneDestination, ONE_DESTINATION } from '../messaging/destination.js';
import { integerOption, requiredOption, textOption } from '../options/forms.js';
import { TLS_FORMS, type TlsOptions } from '../options/tls.js';

const NAME_RULE = 'a name has at most 255 bytes';

export interface RabbitmqSinkOptions extends TlsOptions {
  readonly queue: string;
  readonly exchange: string;
  readonly routing_key: string;
}

export interface RabbitmqSourceOptions extends TlsOptions, DestinationOptions {
  readonly queue: string;
  readonly prefetch: number;
}

export function isShortString(text: string): boolean {
  return Buffer.byteLength(text) <= 255;
}

export const RABBITMQ_SINK_OPTIONS: z.ZodType<RabbitmqSinkOptions> = z
  .strictObject({
    queue: textOption('', 'Queue to write to, or a template for it').refine(isShortString, NAME_RULE),
    exchange: textOption('', 'Exchange to publish to instead').refine(isShortString, NAME_RULE),
    routing_key: textOption('', 'Template for the routing key; by default the topic with dots').refine(isShortString, NAME_RULE),
    ...TLS_FORMS,
  })
  .refine(({ queue, exchange }) => (queue === '') !== (exchange === ''), 'give exactly one of the options queue and exchange')
  .refine(({ queue, routing_key }) => queue === '' || routing_key === '', 'the option routing_key goes with exchange, not with queue');

export const RABBITMQ_SOURCE_OPTIONS: z.ZodType<RabbitmqSourceOptions> = z
  .strictObject({
    queue: requiredOption('Queue to consume').refine(isShortString, NAME_RULE),
    ...DESTINATION_FORMS,
    prefetch: integerOption(500, 1, 10_000, 'Messages that may be received and not yet stored'),
    ...TLS_FORMS,
  })
  .refine(hasOneDestination, ONE_DESTINATION);
