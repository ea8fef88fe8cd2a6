import * as z from 'zod';
import { booleanOption, choiceOption, integerOption, parsedOption } from '../options/forms.js';
import { TLS_FORMS, TLS_SECRETS, type TlsOptions } from '../options/tls.js';
import type { SinkType } from '../ports.js';
import { parseSigningKeys } from './signature.js';

export interface WebhookOptions extends TlsOptions {
  readonly format: 'array' | 'lines' | 'single';
  readonly method: 'POST' | 'PUT' | 'PATCH';
  readonly envelope: boolean;
  readonly concurrency: number;
  readonly signing_secret: readonly Uint8Array[];
  readonly [header: `header.${string}`]: unknown;
}

const RESERVED_HEADERS =
  /^(?:host|content-length|transfer-encoding|connection|upgrade|expect|te|trailer|idempotency-key|webhook-(?:id|timestamp|signature))$/i;

const FORMS = {
  format: choiceOption(['array', 'lines', 'single'], 'array', 'A batch as a JSON array or as JSON lines, or one request for each row'),
  method: choiceOption(['POST', 'PUT', 'PATCH'], 'POST', 'The HTTP method'),
  envelope: booleanOption(true, 'Without a rule, whether each payload is wrapped with its topic and time'),
  concurrency: integerOption(1, 1, 64, 'Requests in flight with format=single; the rows of one topic stay in order'),
  signing_secret: parsedOption(
    '',
    'Key for Standard Webhooks signatures; several are separated by spaces',
    parseSigningKeys,
    () => 'expected whsec_ and at least 24 bytes in base64; make them with: openssl rand -base64 32',
  ),
  'header.*': z.string().optional().describe('A header of every request, such as header.Authorization'),
  ...TLS_FORMS,
};

export const HTTP_SINK: SinkType<WebhookOptions> = {
  name: 'http',
  schemes: ['http', 'https'],
  exampleUrl: 'https://example.com/readings',
  guarantee: 'At least once: a repeated request has the same Idempotency-Key and body.',
  options: z.looseObject(FORMS).superRefine((options, context) => {
    const names = Object.keys(options);
    const keys = names.filter((name) => !Object.hasOwn(FORMS, name) && !name.startsWith('header.'));
    if (keys.length > 0) context.addIssue({ code: 'unrecognized_keys', keys, input: {} });
    for (const name of names.filter((candidate) => candidate.startsWith('header.'))) {
      const message = faultOfHeader(name.slice('header.'.length), options[name]);
      if (message !== null) context.addIssue({ code: 'custom', path: [name], message });
    }
  }),
  secretOptions: ['signing_secret', 'header.*', ...TLS_SECRETS],
  batch: { rowsMax: 500, bytesMax: 512 * 1024, lingerMs: 50 },
  open: async (target) => new (await import('./webhook-writer.js')).WebhookWriter(target),
};

function faultOfHeader(name: string, value: unknown): string | null {
  if (!/^[\w.-]+$/.test(name)) return 'the name of a header has letters, digits, dots, hyphens and underscores';
  if (RESERVED_HEADERS.test(name)) return 'the sink controls this header itself';
  return typeof value === 'string' && /^[\t -~]*$/.test(value.trim()) ? null : 'the value of a header must be one line of ASCII';
}
