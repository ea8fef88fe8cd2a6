import { withoutOpenssl } from '../../../harness/requirements.js';
import { rowOfMessage } from '../../messaging/json-readings.js';
import { asAdmin, drain, startOtherRabbitmq } from '../../rabbitmq/other-rabbitmq.js';
import type { RigType, StoredRow } from '../rig.js';
import { PASSWORD } from '../stored-reading.js';

export const RABBITMQ_RIG: RigType = {
  name: 'rabbitmq',
  promise: 'at-least-once',
  keepsAsSent: ['time', 'boolean'],
  refusedFields: { val: null }, // The routing key needs it.
  missing: () => withoutOpenssl() || null,
  async start() {
    const server = await startOtherRabbitmq();
    const taken = new Map<string, readonly StoredRow[]>();
    return {
      ...server,
      target: (exchange, port, columns) => ({
        url: `amqp://sink@127.0.0.1:${port}`,
        options: columns ? { exchange } : { exchange, routing_key: `\${val}` },
        secrets: { password: PASSWORD },
      }),
      // The sink's exchange comes last and already has its route, because a message without a route would be a dead letter.
      createTable: (name) =>
        asAdmin(server, async (channel) => {
          await channel.assertQueue(name, { arguments: { 'x-queue-type': 'quorum' } });
          await channel.assertExchange(`${name}.all`, 'fanout');
          await channel.bindQueue(name, `${name}.all`, '');
          await channel.assertExchange(name, 'direct', { alternateExchange: `${name}.all` });
        }),
      dropTable: (name) =>
        asAdmin(server, async (channel) => {
          await channel.deleteExchange(name);
          await channel.deleteQueue(name);
          taken.delete(name);
        }),
      async read(queue) {
        const fresh = (await drain(server, queue)).map(({ content }) => rowOfMessage(content.toString()));
        const all = [...(taken.get(queue) ?? []), ...fresh];
        taken.set(queue, all);
        return all;
      },
    };
  },
};
