import { readFile } from 'node:fs/promises';
import type { CustomFetch } from 'openid-client';
import { Agent, errors, request } from 'undici';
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
  return async (address, { method, headers, body }) => {
    const url = new URL(address);
    let dispatcher: Agent | undefined;
    try {
      if (!isConfidentialUrl(url)) throw new Error('the endpoint does not use HTTPS');
      // The file is read each time, because it may be renewed in place.
      const trusted = ca === '' ? undefined : strictPem(await readFile(ca), 'certificate');
      const connect = { ca: trusted, lookup: sharedLookup, signal: deadline, timeout: 0 };
      dispatcher = new Agent({ connect, allowH2: false, maxResponseSize: RESPONSE_BYTES_MAX });
      const response = await request(url, { method, headers, body: body?.toString() ?? null, dispatcher, signal: deadline });
      const bytes = await response.body.bytes();
      const status = response.statusCode;
      const type = String(response.headers['content-type'] ?? '');
      // OAuth's own errors have the status 400 or 401 (RFC 6749 §5.2), and the library reads them. Some providers send them with 403.
      const isRead = [200, 400, 401].includes(status) || (status === 403 && type.startsWith('application/json'));
      if (!isRead) throw new Error(`HTTP status ${status}`);
      return new Response(bytes, { status, headers: { 'content-type': type } });
    } catch (cause) {
      const why = deadline.aborted ? `no response within ${timeout} ms` : reasonOf(cause);
      throw new BrokerError('RMQ-1060', `(${url.origin}${url.pathname}: ${why})`, { cause });
    } finally {
      await dispatcher?.destroy();
    }
  };
}

function reasonOf(error: unknown): string {
  if (error instanceof errors.ResponseExceededMaxSizeError) return 'the response is larger than 1 MiB';
  return describeError(error) || systemCodeOf(error);
}
