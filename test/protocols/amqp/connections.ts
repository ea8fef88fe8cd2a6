import { type ChannelModel, type ConfirmChannel, connect, type Options } from 'amqplib';

/** Settings that open the AMQP listener on a free port, for any broker of the tests. */
export const WITH_AMQP: readonly string[] = ['amqp.tcp.enabled=true', 'amqp.tcp.port=0'];

/**
 * An error of the connection rejects the calls that wait, and does not end the process. Heartbeats are off, because amqplib never stops
 * their timers when a vhost is refused.
 */
export async function connectTo(port: number, options: Options.Connect = {}): Promise<ChannelModel> {
  const connection = await connect(
    { hostname: '127.0.0.1', port, username: 'guest', password: 'guest', heartbeat: 0, ...options },
    { noDelay: true },
  );
  connection.on('error', () => {});
  return connection;
}

export async function confirmChannel(connection: ChannelModel): Promise<ConfirmChannel> {
  const channel = await connection.createConfirmChannel();
  channel.on('error', () => {});
  return channel;
}

/** The connection may be closed already, and amqplib never settles a `close` whose socket ends first. */
export function closeQuietly(connection: ChannelModel): Promise<void> {
  return new Promise((resolve) => {
    connection.once('close', () => resolve());
    connection.close().then(resolve, () => resolve());
  });
}
