import assert from 'node:assert/strict';
import type { ChannelModel, ConfirmChannel } from 'amqplib';
import type { Connection } from 'rhea';
import { confirmChannel } from '../../protocols/amqp/connections.js';
import type { Delivery, Operation, Outcome, Right } from './operation.js';
import type { Scene } from './scene.js';

/** What root has declared in every scene: a queue, a fanout exchange that is bound to it, and an exchange without bindings. */
export const QUEUE = 'q';
export const EXCHANGE = 'x';
export const OTHER_EXCHANGE = 'y';

export type RowOptions = Pick<Operation, 'variant' | 'limitedBy'>;

interface Clients {
  readonly root: ConfirmChannel;
  readonly classic: ChannelModel;
  readonly standard: Connection;
}

const clientsByScene = new WeakMap<Scene, Promise<Clients>>();

export function clientsOf(scene: Scene): Promise<Clients> {
  const clients = clientsByScene.get(scene) ?? openClients(scene);
  clientsByScene.set(scene, clients);
  return clients;
}

async function openClients(scene: Scene): Promise<Clients> {
  const root = await scene.amqp('root').channel();
  await root.assertQueue(QUEUE);
  for (const name of [EXCHANGE, OTHER_EXCHANGE]) await root.assertExchange(name, 'fanout');
  await root.bindQueue(QUEUE, EXCHANGE, '');
  return { root, classic: await scene.amqp('user').classic(), standard: await scene.amqp('user').standard() };
}

/** Any error but those of rights and quotas fails the test. */
export async function outcomeOf(request: Promise<unknown>): Promise<Outcome> {
  try {
    await request;
    return 'done';
  } catch (error) {
    const { message } = error as Error;
    if (/message nacked|resource-limit-exceeded|too many connections|quota|queue is unavailable|ConnectionOpenOk/.test(message))
      return 'limited';
    assert.match(message, /ACCESS_REFUSED|unauthorized-access/);
    return 'refused';
  }
}

/** amqplib rejects what waits on a channel with "channel closed", and tells the reason to its listeners. */
export function onChannel<Value>(channel: ConfirmChannel, request: () => Promise<Value>): Promise<Value> {
  return new Promise((resolve, reject) => {
    channel.once('error', reject);
    request().then(resolve, (error) => setImmediate(() => reject(error)));
  });
}

/** A rate takes the message, and then pauses the connection. So the row is limited if a later request stays without an answer. */
export async function thenAnswered(request: Promise<unknown>, later: () => Promise<unknown>): Promise<Outcome | Delivery> {
  const outcome = await outcomeOf(request);
  if (outcome !== 'done') return outcome;
  let isAnswered = false;
  later().then(
    () => {
      isAnswered = true;
    },
    () => {}, // The test has ended the connection.
  );
  return { isAnswer: true, send: async () => {}, hasArrived: () => isAnswered };
}

/** A row of AMQP 0-9-1, on a channel of its own. @param setUp runs as root, and returns a name for the request. */
export function classic(
  request: string,
  needs: readonly Right[],
  run: (channel: ConfirmChannel, name: string, scene: Scene) => Promise<unknown>,
  { setUp, ...options }: RowOptions & { readonly setUp?: (scene: Scene, root: ConfirmChannel) => Promise<string> } = {},
): Operation {
  return {
    request,
    needs,
    ...options,
    async prepare(scene) {
      const clients = await clientsOf(scene);
      const name = (await setUp?.(scene, clients.root)) ?? scene.newName('t.amqp-');
      const channel = await confirmChannel(clients.classic);
      return () => outcomeOf(onChannel(channel, () => run(channel, name, scene)));
    },
  };
}

/** A row of AMQP 1.0. */
export function standard(
  request: string,
  variant: string,
  needs: readonly Right[],
  run: (connection: Connection, name: string, scene: Scene) => Promise<unknown>,
): Operation {
  return {
    request,
    variant,
    needs,
    async prepare(scene) {
      // The management node ends the connection when a right is missing.
      const connection = /^[A-Z]/.test(request) ? await scene.amqp('user').standard() : (await clientsOf(scene)).standard;
      return () => outcomeOf(run(connection, scene.newName('t.amqp-'), scene));
    },
  };
}
