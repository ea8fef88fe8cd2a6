import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';

export interface Webhook {
  readonly url: string;
  /** The requests that it has accepted. */
  readonly taken: { readonly body: string; readonly authorization: string | undefined }[];
  /** It refuses a body that contains this text. */
  refuses: string | null;
  isBusy: boolean;
}

/** Starts a target for an HTTP sink. @param reason the body of its refusals. */
export async function startWebhook(context: TestContext, reason: string): Promise<Webhook> {
  const server = createServer(async (request, response) => {
    const body = await text(request).catch(() => '');
    if (webhook.isBusy) response.writeHead(503).end();
    else if (webhook.refuses !== null && body.includes(webhook.refuses)) response.writeHead(400).end(reason);
    else {
      if (body !== '') webhook.taken.push({ body, authorization: request.headers.authorization });
      response.end();
    }
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close().closeAllConnections());
  const webhook: Webhook = {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/rows`,
    taken: [],
    refuses: 'wrong',
    isBusy: false,
  };
  return webhook;
}
