import * as z from 'zod';
import { NODE_SHOW } from '../../../admin/questions/node.js';
import { BrokerError } from '../../../base/errors.js';
import { plainHost } from '../../../settings/hosts.js';
import type { NodeClient } from '../node-client.js';
import type { RemoteBroker } from '../remote/remote-broker.js';
import { remoteEvents } from '../remote/remote-events.js';
import type { Terminal } from '../terminal.js';
import type { SubscriberOptions } from './subscriber.js';

const MESSAGE = z.object({
  topic: z.string(),
  payload: z.union([z.object({ text: z.string() }), z.object({ base64: z.string() })]),
  bytes: z.number(),
  isCut: z.boolean(),
});
const SKIPPED = z.object({ count: z.number().nullable() });

/** Shows new messages with the rights of the token. The broker limits their rate and size, so each omission is reported. */
export async function watchMessages(
  remote: RemoteBroker,
  terminal: Terminal,
  filter: string,
  onMessage: SubscriberOptions['onMessage'],
): Promise<void> {
  terminal.err('Watching new messages; pass --user or --qos 1 to subscribe over MQTT, which also gets the retained ones.\n');
  for await (const { event, data } of remoteEvents(remote, { filter }, terminal.signal)) {
    if (event === 'skipped') terminal.err(`messages skipped: ${SKIPPED.parse(data).count ?? 'an unknown number'}\n`);
    if (event !== 'message') continue;
    const { topic, payload: given, bytes, isCut } = MESSAGE.parse(data);
    const payload = 'text' in given ? Buffer.from(given.text) : Buffer.from(given.base64, 'base64');
    if (isCut) terminal.err(`the next message is cut to ${payload.length} of its ${bytes} bytes\n`);
    if (!(await onMessage({ topic, payload, qos: 0, retain: false }))) return;
  }
}

/** The MQTT listener with TLS, on the host and with the CA of the context. */
export async function tlsPlaceOf(
  node: NodeClient,
  { server, ca }: RemoteBroker,
  port: number | undefined,
): Promise<Pick<SubscriberOptions, 'host' | 'port' | 'tls'>> {
  return { host: plainHost(new URL(server).hostname), port: port ?? (await tlsPortOf(node)), tls: { ca } };
}

async function tlsPortOf(node: NodeClient): Promise<number> {
  const listener = (await node.putIfPossible(NODE_SHOW, {}))?.listeners.find(({ address }) => address.startsWith('mqtts://'));
  if (listener !== undefined) return Number(new URL(listener.address).port);
  throw new BrokerError('RMQ-1039', '(the broker has no MQTT listener with TLS, or the token may not list the listeners)', {
    cure: 'Pass the port of that listener with --port',
  });
}
