import type { Command } from '../../../../src/metadata/catalogue/commands.js';
import { STREAM_SCHEMA, type StreamSettings } from '../../../../src/settings/journal-schema.js';
import { MqttClient } from '../clients/mqtt-client.js';
import type { Stage } from '../clients/stage.js';
import { History } from '../history.js';
import { Actor } from '../scheduler.js';

/* A client publishes text with QoS 2 to a stream whose schema takes only JSON objects, so every message is diverted. */

const CLIENT = 'invalid';
const PAUSE_MS = 10;

export const REGISTER_SCHEMA: Command = {
  kind: 'register-schema',
  schema: { tenant: 'default', name: 'objects', type: 'json', text: '{"type":"object"}' },
  references: [],
  fingerprint: 'objects',
  id: 0,
  version: 0,
  expected: 0,
  atMs: 0,
};

export const CHECKED: StreamSettings = STREAM_SCHEMA.parse({
  name: 'checked',
  partitions: 3,
  filters: ['checked/+'],
  schema_subject: 'objects',
  schema_action: 'divert',
});

/** Publishes until the plan ends. The client has a history of its own, because no subscriber may get its messages. */
export async function publishInvalid({ scheduler, machine, history }: Stage): Promise<void> {
  const own = new History();
  const profile = { version: 5, isPersistent: true, latencyMs: 1, receiveMax: 10, will: null } as const;
  const client = new MqttClient({ scheduler, machine, history: own }, CLIENT, profile);
  const pace = new Actor(scheduler, 'pace of invalid messages');
  history.diverted.published = own.messages;
  while (!history.queues.isEnding) {
    const topic = `checked/${pace.random.below(8)}`;
    if (client.pending === null) client.publish({ kind: 'publish', client: CLIENT, topic, qos: 2, count: 2, manner: 'plain' });
    await pace.sleep(PAUSE_MS);
  }
}
