import { isUtf8 } from 'node:buffer';
import { randomBytes } from 'node:crypto';
import { Option } from 'commander';
import { BrokerError } from '../../../base/errors.js';
import { EXIT } from '../../command-line.js';
import { printable } from '../columns.js';
import { firstLine } from '../password-file.js';
import { hostName, qosNumber, type RunCall, type Verb, verb, wholeNumber } from '../verb.js';
import { tlsPlaceOf, watchMessages } from './remote-subscriber.js';
import { type ReceivedMessage, subscribe } from './subscriber.js';

interface SubscribeFlags {
  readonly qos: 0 | 1 | 2;
  readonly count?: number;
  readonly host?: string;
  readonly port?: number;
  readonly user?: string;
  readonly passwordFile?: string;
  readonly clientId?: string;
}

export const SUBSCRIBE_VERB: Verb = verb<SubscribeFlags>({
  verb: 'subscribe',
  summary: 'Subscribe and show messages, until Ctrl-C',
  description:
    'Subscribe and show messages, until Ctrl-C; with -o json each is one line. Access rules apply: if the broker needs a login, pass --user and ' +
    '--password-file. A remote broker is watched with the token, which shows a sample of the new messages; with --user, --client-id ' +
    'or a QoS above 0, the command connects to its MQTT listener with TLS',
  args: ['<filter>'],
  options: [
    new Option('-q, --qos <qos>', 'maximum QoS').argParser(qosNumber).default(0),
    new Option('-n, --count <messages>', 'exit after this number of messages').argParser(wholeNumber),
    new Option('--host <host>', 'host of another broker').argParser(hostName),
    new Option('--port <port>', 'port of another or a remote broker; with --host, the default is 1883').argParser(wholeNumber),
    new Option('--user <name>', 'user name'),
    new Option('--password-file <file>', 'file with the password in its first line; - reads standard input'),
    new Option('--client-id <id>', 'client identifier'),
  ],
  examples: [
    "mqtt subscribe 'site/+/state'",
    "mqtt subscribe '#' --count 10 -o json",
    "mqtt subscribe 'a/#' --host broker.example.org --user alice --password-file alice.password",
  ],
  run: async (call, [filter], flags) => {
    let left = flags.count ?? Number.POSITIVE_INFINITY;
    if (left === 0) return EXIT.ok;
    const onMessage = async (message: ReceivedMessage): Promise<boolean> => {
      await call.terminal.out(call.form === 'json' ? lineOf(message) : `${printable(message.topic)} ${shown(message.payload)}\n`);
      left -= 1;
      return left > 0;
    };
    const remote = flags.host === undefined ? call.node.remote : null;
    if (remote !== null && (flags.user ?? flags.passwordFile ?? flags.clientId) === undefined && flags.qos === 0) {
      await watchMessages(remote, call.terminal, filter, onMessage);
      return EXIT.ok;
    }
    await subscribe({
      ...(await (remote === null ? placeOf(call, flags) : tlsPlaceOf(call.node, remote, flags.port))),
      filters: [filter],
      qos: flags.qos,
      signal: call.terminal.signal,
      clientId: flags.clientId ?? `robust-ctl-${randomBytes(6).toString('hex')}`,
      userName: flags.user ?? null,
      password: flags.passwordFile === undefined ? null : firstLine(flags.passwordFile),
      onMessage,
    });
    return EXIT.ok;
  },
});

/** The broker of the data directory says where it listens. */
export async function placeOf(
  { node }: RunCall,
  { host, port = 1883 }: Pick<SubscribeFlags, 'host' | 'port'>,
): Promise<{ readonly host: string; readonly port: number }> {
  if (host !== undefined) return { host, port };
  const { listeners } = await node.status();
  const plain = listeners.find(({ url }) => url.startsWith('mqtt://'));
  if (plain === undefined) throw new BrokerError('RMQ-1039', '(the broker has no plain TCP listener)', { cure: 'Pass --host and --port' });
  const anyHost = plain.host === '0.0.0.0' || plain.host === '::';
  return { host: anyHost ? '127.0.0.1' : plain.host, port: plain.port };
}

function shown(payload: Uint8Array): string {
  const bytes = Buffer.from(payload);
  return isUtf8(bytes) ? printable(bytes.toString()) : `base64 ${bytes.toString('base64')}`;
}

function lineOf({ topic, payload, qos, retain }: ReceivedMessage): string {
  const bytes = Buffer.from(payload);
  return `${JSON.stringify({ topic, payload: isUtf8(bytes) ? bytes.toString() : { base64: bytes.toString('base64') }, qos, retain })}\n`;
}
