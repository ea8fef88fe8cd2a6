import * as z from 'zod';
import { bytesOption, choiceOption, integerOption, textOption } from '../options/forms.js';
import { TLS_FORMS, TLS_SECRETS, type TlsOptions } from '../options/tls.js';
import type { SinkType } from '../ports.js';

const PAYLOAD_BYTES_MAX = 256 * 2 ** 20;

export interface MqttSinkOptions extends TlsOptions {
  readonly topic: string;
  readonly version: '5' | '3.1.1';
  readonly client_id: string;
  readonly retain: 'keep' | 'true' | 'false';
  readonly in_flight: number;
  readonly payload_bytes: number;
}

export const MQTT_SINK: SinkType<MqttSinkOptions> = {
  name: 'mqtt',
  schemes: ['mqtt', 'mqtts'],
  exampleUrl: 'mqtt://user@broker.example.com:1883',
  guarantee: 'At least once: a message counts as written when the other broker has acknowledged it with QoS 1.',
  options: z.strictObject({
    topic: textOption(`\${topic}`, 'Topic, or a template for it').refine(
      (topic) => /^[^+#]+$/.test(topic),
      'expected a topic without wildcards',
    ),
    version: choiceOption(['5', '3.1.1'], '5', 'Version of MQTT'),
    client_id: textOption('', 'Client identifier; by default a random one for each connection'),
    retain: choiceOption(['keep', 'true', 'false'], 'keep', 'Whether messages are retained; keep follows the stored message'),
    in_flight: integerOption(100, 1, 10_000, 'Messages that may be unacknowledged'),
    payload_bytes: bytesOption(PAYLOAD_BYTES_MAX, 1, PAYLOAD_BYTES_MAX, 'Larger payloads become dead letters'),
    ...TLS_FORMS,
  }),
  secretOptions: TLS_SECRETS,
  batch: { rowsMax: 1000, bytesMax: 2 ** 20, lingerMs: 10 },
  open: async (target) => (await import('./sink-writer.js')).MqttSinkWriter.open(target),
};
