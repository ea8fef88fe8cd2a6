import { createServer, type IncomingMessage, type RequestListener, type Server, type ServerResponse } from 'node:http';
import type { ManagementApp, ManagementAppOptions } from '../../../admin/amqp/app.js';
import { authorityOf } from '../../../base/authority.js';
import { BrokerError, systemCodeOf } from '../../../base/errors.js';
import type { Logger } from '../../../base/logger.js';
import type { AmqpManagementSettings } from '../../../settings/amqp-schema.js';
import type { TlsMaterial } from '../../../transport/tls/material.js';
import { bufferAndHeapBytes, GarbageWatch } from '../../core/threads/garbage-watch.js';
import { HTTP_DEADLINES, limitConnections } from './http-limits.js';
import { placeOf } from './http-port.js';

const IDLE_MS_MAX = 120_000;

export type LoadManagement = () => Promise<ManagementAppOptions>;

/** A port that was taken for other settings, and is not in use yet. */
export interface ManagementChange {
  commit(): void;
  undo(): void;
}

interface Bound {
  readonly settings: AmqpManagementSettings;
  readonly server: Server;
  readonly port: number;
  readonly secure: ((material: TlsMaterial) => void) | null;
}

/** The listener `amqp.management`, on the main thread. The API is loaded with the first request, so a node that gets none pays nothing. */
export class ManagementPort {
  readonly #log: Logger;
  #bound: Bound | null = null;
  /** Null while the node starts. */
  #load: LoadManagement | null = null;
  #app: Promise<ManagementApp> | null = null;

  constructor(log: Logger) {
    this.#log = log;
  }

  /** Such as `http://127.0.0.1:15672`. It is empty if the port is not open. */
  get url(): string {
    if (this.#bound === null) return '';
    const { settings, port } = this.#bound;
    return `${settings.tls.enabled ? 'https' : 'http'}://${authorityOf(settings.host, port)}`;
  }

  serve(load: LoadManagement): void {
    this.#load = load;
  }

  /** Puts a certificate in force. Without TLS it does nothing. */
  secure(material: TlsMaterial): void {
    this.#bound?.secure?.(material);
  }

  /** Takes the port that the settings name. @param settings null if the listener is off. @throws BrokerError RMQ-1003. */
  async prepare(settings: AmqpManagementSettings | null): Promise<ManagementChange> {
    const before = this.#bound;
    if (before !== null && settings !== null && placeOf(before.settings) === placeOf(settings)) return { commit() {}, undo() {} };
    const isInTheWay = before !== null && before.port === settings?.port;
    const listenAgain = (): void => {
      if (isInTheWay) before.server.listen({ host: before.settings.host, port: before.port, exclusive: true });
    };
    if (isInTheWay) await stop(before);
    const next = await this.#claim(settings).catch((error: unknown) => {
      listenAgain();
      throw error;
    });
    return {
      commit: () => {
        this.#bound = next;
        void stop(before);
      },
      undo: () => void stop(next).then(listenAgain),
    };
  }

  /** Requests in progress end at once. */
  close(): void {
    void stop(this.#bound);
    this.#bound = null;
  }

  /** @returns null if the node does without the port. */
  async #claim(settings: AmqpManagementSettings | null): Promise<Bound | null> {
    if (settings === null) return null;
    const { host, port } = settings;
    const tls = settings.tls.enabled
      ? (await import('./https-server.js')).openTls(settings.tls, this.#log.child({ listener: 'amqp.management' }))
      : null;
    const server = tls?.server ?? createServer(HTTP_DEADLINES);
    limitConnections(server);
    try {
      await new Promise<void>((resolve, reject) => server.once('error', reject).listen({ host, port, exclusive: true }, resolve));
    } catch (error) {
      const why = systemCodeOf(error) === 'EADDRINUSE' ? 'in use' : systemCodeOf(error);
      const cure = 'Stop the process that uses the port, or set amqp.management.port (0 picks a free one)';
      const told = new BrokerError('RMQ-1003', `on ${authorityOf(host, port)} (amqp management): ${why}`, { cause: error, cure });
      if (settings.enabled !== 'auto') throw told;
      this.#log.info('listener.left-out', `amqp.management is not open: ${told.message}`, { name: 'amqp.management', host, port });
      return null;
    }
    server.timeout = IDLE_MS_MAX;
    server.on('error', (error) => this.#log.warn('listener.failed', 'the management port could not accept a connection', { error }));
    server.on('request', (request, response) => void this.#onRequest(request, response));
    server.unref();
    const address = server.address();
    return { settings, server, port: typeof address === 'object' && address !== null ? address.port : port, secure: tls?.secure ?? null };
  }

  async #onRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (this.#load === null) {
      response.writeHead(503, { 'content-type': 'application/json', 'retry-after': '1' });
      response.end(JSON.stringify({ error: 'unavailable', reason: 'The node is starting' }));
      return;
    }
    this.#app ??= Promise.all([import('../../../admin/amqp/app.js'), this.#load()]).then(async ([app, options]) => {
      const { onRequest } = await app.openManagementApp(options);
      return { onRequest: withGarbageWatch(onRequest, options) };
    });
    (await this.#app).onRequest(request, response);
  }
}

/** A body of 20 MiB leaves several copies of itself behind, which V8 would keep even when the process is near its memory limit. */
function withGarbageWatch(onRequest: RequestListener, { node }: ManagementAppOptions): RequestListener {
  const garbage = new GarbageWatch(1, bufferAndHeapBytes);
  const look = (): void => garbage.look(node.memoryBytesMax);
  return (request, response) => {
    // This look is needed for a low baseline, because V8 frees buffers only some time after a collection.
    look();
    // While the event is emitted, the request still refers to its body.
    response.once('close', () => setImmediate(look));
    onRequest(request, response);
  };
}

function stop(bound: Bound | null): Promise<void> {
  if (bound === null) return Promise.resolve();
  return new Promise((resolve) => {
    bound.server.close(() => resolve());
    bound.server.closeAllConnections();
  });
}
