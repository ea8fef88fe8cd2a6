import * as z from 'zod';
import { DEFAULT_TENANT } from '../../base/tenant-names.js';
import { DESTINATION_FORMS, type DestinationOptions, hasOneDestination, ONE_DESTINATION } from '../messaging/destination.js';
import { requiredOption } from '../options/forms.js';
import type { SourceReader, SourceType, Target } from '../ports.js';

export interface HttpSourceOptions extends DestinationOptions {
  readonly token: string;
}

/** Clients push to the route in admin/http/ingest-route.ts on any node, so the reader has nothing to do. */
export const HTTP_SOURCE: SourceType<HttpSourceOptions> = {
  name: 'http',
  schemes: ['http'],
  exampleUrl: 'http:',
  guarantee: 'At least once: a request is answered after its messages are flushed.',
  options: z
    .strictObject({
      token: requiredOption('Bearer token that clients must send').refine(
        (token) => /^[\x21-\x7e]{16,256}$/.test(token),
        'expected 16 to 256 printable ASCII characters without spaces',
      ),
      ...DESTINATION_FORMS,
    })
    .refine(hasOneDestination, ONE_DESTINATION),
  secretOptions: ['token'],
  open: async (target) => idleReader(target),
};

function idleReader({ tenant, name, url }: Target<HttpSourceOptions>): SourceReader {
  // delivery/targets.ts has completed `http:` to this.
  if (url.href !== 'http://localhost/')
    throw new Error('an HTTP source does not poll a server: give the URL `http:`, and let clients POST');
  const query = tenant === DEFAULT_TENANT ? '' : `?tenant=${encodeURIComponent(tenant)}`;
  let onClose = (): void => {};
  const closed = new Promise<void>((resolve) => {
    onClose = resolve;
  });
  return {
    check: async () => [`Clients POST to /ingest/${encodeURIComponent(name)}${query} on the HTTP port of any node.`],
    run: () => closed,
    close: async () => onClose(),
  };
}
