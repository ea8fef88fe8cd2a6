import type { TestContext } from 'node:test';
import { PlainClient } from '../../bench/macro/journal/plain-client.js';
import type { RunningNode } from '../../src/launcher/ports.js';
import { connectClient, urlOf } from '../clients/running-broker.js';

const CONNECTING_MAX = 100;

/** Clients that only stay. */
export async function connectCalm(context: TestContext, broker: RunningNode, count: number): Promise<void> {
  const port = Number(new URL(urlOf(broker)).port);
  const clients: PlainClient[] = [];
  context.after(() => {
    for (const { socket } of clients) socket.destroy();
  });
  while (clients.length < count) {
    const numbers = Array.from({ length: Math.min(CONNECTING_MAX, count - clients.length) }, (_, i) => clients.length + i);
    clients.push(...(await Promise.all(numbers.map((number) => PlainClient.connect(port, { clientId: `calm-${number}`, clean: true })))));
  }
}

/** A client that sends far more than others, until somebody stops it. */
export async function flood(context: TestContext, broker: RunningNode, clientId: string): Promise<{ readonly isClosed: () => boolean }> {
  const client = await connectClient(context, urlOf(broker), { clientId });
  let isClosed = false;
  client.once('close', () => {
    isClosed = true;
  });
  const timer = setInterval(() => {
    for (let sent = 0; sent < 20 && !isClosed; sent += 1) client.publish('flood', 'x'.repeat(100));
  }, 10);
  context.after(() => clearInterval(timer));
  return { isClosed: () => isClosed };
}
