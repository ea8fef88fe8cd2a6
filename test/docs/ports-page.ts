import assert from 'node:assert/strict';
import { CLUSTER_PORT_USUAL } from '../../src/settings/peers.js';
import { settingFacts } from '../../src/settings/reference.js';

/* Generates docs/ports.md from the defaults of the settings. */

/** The purpose of each section of the settings that has a port, in the order of the table. */
const PURPOSES: Readonly<Record<string, string>> = {
  'mqtt.tcp': '[MQTT](clients.md)',
  'mqtt.tls': 'MQTT over TLS',
  'mqtt.ws': 'MQTT over WebSocket, at `/mqtt`',
  'mqtt.wss': 'MQTT over WebSocket and TLS, at `/mqtt`',
  'kafka.tcp': '[Kafka](kafka.md)',
  'kafka.tls': 'Kafka over TLS',
  'amqp.tcp': '[AMQP](amqp.md) 0-9-1 and 1.0',
  'amqp.tls': 'AMQP over TLS',
  'amqp.management': "[RabbitMQ's management API](amqp-management.md)",
  'rocketmq.name_server': "[RocketMQ](rocketmq.md)'s name server",
  'rocketmq.broker': "RocketMQ's remoting protocol",
  'rocketmq.grpc': "RocketMQ's gRPC protocol",
  http: 'the [dashboard](dashboard.md), [HTTP API](http-api.md), [schema registry](schemas.md), metrics and health checks',
  grpc: 'the catalogue between nodes, and the [gRPC API](grpc.md)',
  cluster: 'messages between the nodes of a [cluster](cluster.md)',
};

/** The meaning of each default of `enabled`. */
const WHEN_OPEN: Readonly<Record<string, string>> = { true: 'yes', false: 'no', '"auto"': 'if the port is free' };

export function portsPage(): string {
  const defaults = new Map(settingFacts().map((fact) => [fact.path, fact.defaults[0]]));
  const sections = [...defaults.keys()].flatMap((path) => /^([\w.]+)\.port$/.exec(path)?.[1] ?? []);
  assert.deepEqual(Object.keys(PURPOSES).sort(), sections.sort(), 'PURPOSES needs one row for each port of the settings');
  const rows = Object.entries(PURPOSES).map(([section, purpose]) => {
    const port = defaults.get(`${section}.port`);
    const whenOpen = section === 'cluster' ? 'only in a cluster' : WHEN_OPEN[defaults.get(`${section}.enabled`) ?? 'true'];
    const settings = `[\`[${section}]\`](settings.md#${section.replaceAll('.', '')})`;
    return `| ${port === '"auto"' ? CLUSTER_PORT_USUAL : port} | ${purpose} | ${whenOpen} | ${settings} |`;
  });
  return `# Ports

<!-- Made from the settings and test/docs/ports-page.ts by \`npm run docs\`: change it there. -->

All ports use TCP, and listen on 127.0.0.1 until you [open them to other machines](clients.md#from-other-machines).
\`robust-server status\` shows where a running broker listens.

| Port | Serves | Open by default | Settings |
| ---: | --- | --- | --- |
${rows.join('\n')}

- Change a port with \`port\` in its section; 0 picks a free one. \`enabled = false\` closes a listener, and with \`enabled = true\` the
  broker refuses to start if its port is taken.
- RocketMQ's [VIP channel](rocketmq.md) listens two ports below \`rocketmq.broker\`, on 10909, if that port is free.
- The cluster's port listens on \`grpc.host\`. If ${CLUSTER_PORT_USUAL} is taken, the node picks a free one, so set \`cluster.port\` behind a firewall.
- Only nodes with the role \`broker\` open the ports of the four protocols.
- \`robust-ctl\` manages the broker on its machine through a Unix socket.
`;
}
