import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { extname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { brotliCompress, gzip } from 'node:zlib';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';

/*
  The page of operators: files of dist/dashboard, from memory. They hold no data, so everybody gets them. Nothing runs in the page but these files, and it
  speaks to this node alone.
*/

const FOLDER = fileURLToPath(new URL('../../../dashboard/', import.meta.url));
const PLACE = '/dashboard/';
const START = 'index.html';

const CONTENT_SECURITY_POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'";
const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.json': 'application/json',
  '.txt': 'text/plain; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
  '.ico': 'image/x-icon',
};
/** `main-3F2A9C1B.js`: another content has another name. */
const HASHED = /[-.][A-Za-z0-9_]{8,}\.\w+$/;
const PACKINGS = { br: promisify(brotliCompress), gzip: promisify(gzip) } as const;

class PageFile {
  readonly type: string;
  readonly tag: string;
  readonly cacheControl: string;
  readonly #bytes: Buffer;
  /** Made when the first browser wants them. */
  readonly #packed = new Map<keyof typeof PACKINGS, Promise<Buffer>>();

  constructor(folder: string, name: string) {
    this.#bytes = readFileSync(join(folder, name));
    this.type = TYPES[extname(name)] ?? 'application/octet-stream';
    this.tag = `"${createHash('sha256').update(this.#bytes).digest('base64url').slice(0, 16)}"`;
    this.cacheControl = HASHED.test(name) ? 'public, max-age=31536000, immutable' : 'no-cache';
  }

  /** @param accepted header of the request. */
  async send(reply: FastifyReply, accepted: string): Promise<FastifyReply> {
    const isText = this.type.startsWith('text/') || this.type.includes('svg') || this.type.includes('json');
    const encoding = isText
      ? (['br', 'gzip'] as const).find((name) => new RegExp(`\\b${name}\\b(?!;q=0(?:\\.0*)?\\b)`).test(accepted))
      : undefined;
    reply.header('vary', 'accept-encoding');
    if (encoding === undefined) return reply.send(this.#bytes);
    const packed = this.#packed.get(encoding) ?? PACKINGS[encoding](this.#bytes);
    this.#packed.set(encoding, packed);
    return reply.header('content-encoding', encoding).send(await packed);
  }
}

/** Also `/`, which leads there. @param folder of the files. */
export function addDashboard(app: FastifyInstance, folder: string = FOLDER): void {
  const config = { isOpenTo: () => true };
  const files = new Map(namesIn(folder).map((name) => [name, new PageFile(folder, name)]));
  // The redirect is relative, so that it also works behind a proxy that serves the port below a path.
  for (const url of ['/', '/dashboard']) app.get(url, { config }, async (_request, reply) => reply.redirect(`.${PLACE}`));
  app.get(`${PLACE}*`, { config }, async (request: FastifyRequest<{ Params: { '*': string } }>, reply) => {
    reply.header('content-security-policy', CONTENT_SECURITY_POLICY).header('referrer-policy', 'no-referrer');
    const wanted = request.params['*'];
    const file = files.get(wanted === '' ? START : wanted);
    if (file === undefined) {
      const why = files.size === 0 ? 'The dashboard has not been built. Run `npm run build`.\n' : 'File not found.\n';
      return reply.code(404).type('text/plain; charset=utf-8').send(why);
    }
    reply.type(file.type).header('cache-control', file.cacheControl).header('etag', file.tag);
    if (request.headers['if-none-match'] === file.tag) return reply.code(304).send();
    return await file.send(reply, request.headers['accept-encoding'] ?? '');
  });
}

function namesIn(folder: string): string[] {
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)));
}
