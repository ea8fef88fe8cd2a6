import { said } from '../../../clients/run-ctl.js';
import { withoutOpenssl } from '../../../harness/requirements.js';
import { KafkaAdmin } from '../../kafka/kafka-admin.js';
import { rowOfMessage } from '../../messaging/json-readings.js';
import { startSecondRobustmq } from '../../messaging/other-broker.js';
import type { RigType } from '../rig.js';
import { PASSWORD } from '../stored-reading.js';

/** The target is a second RobustMQ, because Mosquitto loses acknowledged messages when it is killed. */
export const MQTT_RIG: RigType = {
  name: 'mqtt',
  promise: 'at-least-once',
  keepsAsSent: ['time', 'boolean'],
  refusedFields: { big: '#' },
  missing: () => withoutOpenssl() || null,
  async start() {
    const server = await startSecondRobustmq('mqtt', 'kafka.tcp.enabled=true', 'kafka.tcp.port=0');
    return {
      ...server,
      target: (stream, port, columns) => ({
        url: `mqtt://sink@127.0.0.1:${port}`,
        options: { topic: columns ? `${stream}/\${topic}` : `${stream}/\${big}` },
        secrets: { password: PASSWORD },
      }),
      createTable: async (stream) => void (await said(server.broker, 'stream', 'create', stream, '--filters', `${stream}/#`)),
      read: async (stream) => (await new KafkaAdmin(server.broker.portOf('kafka.tcp')).values(stream)).map(rowOfMessage),
    };
  },
};
