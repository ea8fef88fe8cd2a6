import * as z from 'zod';

/* What an MQTT server offers its clients in CONNACK, and where it sends them instead. They stand in the section `mqtt`. */

/** Text that goes into a packet as it is. */
function line(meaning: string): z.ZodDefault<z.ZodString> {
  return z
    .string()
    .max(1024)
    .regex(/^\P{Cc}*$/u, 'must not have control characters')
    .default('')
    .describe(meaning);
}

export const MQTT_OFFER = {
  qos_max: z.literal([0, 1, 2]).default(2).describe('Highest QoS for publishes and subscriptions'),
  retain_available: z.boolean().default(true).describe('Allow retained messages'),
  response_information: line(
    'Response topic for MQTT 5 clients that ask for one, such as "reply/${clientid}"; may contain ${username} too',
  ),
  reveal_denials: z
    .boolean()
    .default(true)
    .describe('Tell MQTT 5 clients that an access rule refused a request (0x87); false: only that it failed (0x80)'),
  denied_subscriptions: z
    .enum(['refuse', 'grant'])
    .default('refuse')
    .describe(
      'Answer to a subscription without any readable topic; grant: it succeeds as on Mosquitto, and gets only what rules allow later',
    ),
  redirect: line('Other servers that MQTT 5 clients are redirected to, such as "b.example:1883 c.example"'),
  redirect_when: z
    .enum(['shutdown', 'always', 'moved'])
    .default('shutdown')
    .describe(
      'When clients are redirected; shutdown: when the server stops, always: at every CONNECT, moved: the same, as a permanent move',
    ),
};
