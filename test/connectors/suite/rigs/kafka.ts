import { withoutOpenssl } from '../../../harness/requirements.js';
import { KafkaAdmin } from '../../kafka/kafka-admin.js';
import { startOtherKafka } from '../../kafka/other-kafka.js';
import { rowOfMessage } from '../../messaging/json-readings.js';
import type { RigType } from '../rig.js';
import { PASSWORD } from '../stored-reading.js';

export const KAFKA_RIG: RigType = {
  name: 'kafka',
  promise: 'at-least-once',
  keepsAsSent: ['time', 'boolean'],
  refusedFields: { note: 'x'.repeat(200_000) },
  missing: () => withoutOpenssl() || null,
  async start() {
    const server = await startOtherKafka();
    const admin = new KafkaAdmin(server.port);
    return {
      ...server,
      port: null, // Clients go to the advertised port.
      target: (topic) => ({
        url: `kafka://sink@127.0.0.1:${server.port}`,
        options: { topic, sasl: 'SCRAM-SHA-256' },
        secrets: { password: PASSWORD },
      }),
      createTable: (topic) => admin.create(topic, 3, { 'max.message.bytes': '200000' }),
      dropTable: (topic) => admin.drop(topic),
      read: async (topic) => (await admin.values(topic)).map(rowOfMessage),
    };
  },
};
