import * as z from 'zod';
import { hasDisallowedCodePoint } from '../../wire/utf8.js';
import { PAYLOAD } from './mqtt-retained.js';
import { type AskOf, DONE, defineQuestion, tenantAsk } from './question.js';
import { secret } from './secret-fields.js';

/* Messages that operators publish. */

/** MQTT 5.0 §1.5.4: a string has a length of two bytes. */
const shortText = z
  .string()
  .refine((text) => new TextEncoder().encode(text).length <= 65_535, 'is longer than 65,535 bytes')
  .refine(
    (text) => !hasDisallowedCodePoint(text),
    'contains a control character or a non-character, which makes some subscribers disconnect',
  );

export const PUBLISH = defineQuestion({
  name: 'mqtt-publish',
  summary: 'Publishes a message; if a stream stores it, responds once it is on disk',
  asks: z.strictObject({
    tenant: tenantAsk,
    topic: z.string().min(1).max(65_535).describe('Topic name'),
    payload: secret(
      PAYLOAD.default('').describe('Text, or bytes as base64; an empty retained message deletes the retained message of the topic'),
    ),
    qos: z.literal([0, 1, 2]).default(1),
    retain: z.boolean().default(false).describe('Retain the message'),
    expirySeconds: z.int().min(0).max(0xffff_ffff).default(0).describe('Message expiry interval in seconds; 0: no expiry'),
    contentType: shortText.default(''),
    userProperties: z
      .array(z.tuple([shortText, shortText]))
      .max(1000)
      .default([]),
  }),
  answers: DONE,
  http: { method: 'POST', path: '/mqtt/messages' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
});
export type PublishAsk = AskOf<typeof PUBLISH>;
