import { readFile } from 'node:fs/promises';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import type { CustomFetch, CustomFetchOptions } from 'openid-client';
import { BrokerError, describeError, systemCodeOf } from '../../base/errors.js';
import { sharedLookup } from '../../base/host-lookups.js';
import { strictPem } from '../../base/pem-file.js';
import { isConfidentialUrl, type OidcSettings } from '../../settings/oidc-schema.js';

const RESPONSE_BYTES_MAX = 1024 * 1024;

/**
 * Makes the `fetch` for one step of a sign-in, whose requests share one deadline. Unlike the global `fetch` it can trust a private CA,
 * and limits the size of a response. It follows no redirect, and rejects with BrokerError RMQ-1060.
 */
export function providerFetch({ ca, timeout }: OidcSettings): CustomFetch {
  const deadline = AbortSignal.timeout(timeout);
  return async (address, options) => {
    const url = new URL(address);
    try {
      if (!isConfidentialUrl(url)) throw new Error('the endpoint does not use HTTPS');
      return await readResponse(await send(url, options, ca, deadline));
    } catch (cause) {
      const why = deadline.aborted ? `no response within ${timeout} ms` : describeError(cause) || systemCodeOf(cause);
      throw new BrokerError('RMQ-1060', `(${url.origin}${url.pathname}: ${why})`, { cause });
    }
  };
}

async function send(
  url: URL,
  { method, headers, body }: CustomFetchOptions,
  caPath: string,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  // The file is read each time, because it may be renewed in place.
  const ca = caPath === '' ? undefined : strictPem(await readFile(caPath), 'certificate');
  const request = url.protocol === 'https:' ? httpsRequest : httpRequest;
  return await new Promise((resolve, reject) => {
    request(url, { method, headers, signal, ca, agent: false, lookup: sharedLookup }, resolve)
      .on('error', reject)
      .on('close', () => reject(new Error('the connection was closed without a response')))
      .end(body?.toString());
  });
}

async function readResponse(response: IncomingMessage): Promise<Response> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response) {
    bytes += chunk.length;
    if (bytes > RESPONSE_BYTES_MAX) throw new Error('the response is larger than 1 MiB');
    chunks.push(chunk);
  }
  const status = response.statusCode ?? 0;
  const type = response.headers['content-type'] ?? '';
  // OAuth's own errors have the status 400 or 401 (RFC 6749 §5.2), and the library reads them. Some providers send them with 403.
  const isRead = [200, 400, 401].includes(status) || (status === 403 && type.startsWith('application/json'));
  if (!isRead) throw new Error(`HTTP status ${status}`);
  return new Response(Buffer.concat(chunks), { status, headers: { 'content-type': type } });
}
