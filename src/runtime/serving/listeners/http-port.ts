import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AdminApp } from '../../../admin/http/app.js';
import { HEADER_BYTES_MAX } from '../../../admin/http/request-limits.js';
import type { Sessions } from '../../../admin/http/sessions.js';
import type { SsoRechecks } from '../../../admin/http/sso-rechecks.js';
import type { AdminAccess } from '../../../admin/ports.js';
import { authorityOf } from '../../../base/authority.js';
import { type Clock, SystemClock } from '../../../base/clock.js';
import { BrokerError, systemCodeOf } from '../../../base/errors.js';
import { type Logger, SILENT_LOGGER } from '../../../base/logger.js';
import type { HttpSettings } from '../../../settings/http-schema.js';
import type { TlsMaterial } from '../../../transport/tls/material.js';
import { keptToken } from '../../core/data-directory/kept-token.js';
import { browserOriginOf } from './browser-origin.js';
import { HTTP_DEADLINES, limitConnections } from './http-limits.js';

/** While the node starts: alive, and not more. */
const ALIVE = '/health/live';

/** What the port serves. */
export interface Served {
  readonly access: AdminAccess;
  readonly dataPath: string;
  readonly log: Logger;
  /** The clock by which the sessions of operators end. By default it is the machine's. */
  readonly clock?: Clock;
}

/**
 * The HTTP port of the node, on the main thread. It is taken with the other ports, so that one in use is an error of the start. What it serves is
 * loaded with the first request that comes when the node serves: a node that is never asked pays nothing.
 */
export class HttpPort {
  /** Puts a certificate in force. Without TLS it does nothing. */
  readonly secure: (material: TlsMaterial) => void = () => {};
  readonly port: number;
  readonly address: string;
  #settings: HttpSettings;
  #log: Logger = SILENT_LOGGER;
  readonly #server: Server;
  /** It is null until the app for the current settings has been loaded. */
  #app: AdminApp | null = null;
  /** Loads the app for the current settings. It is null before the node serves and after the port is closed. */
  #load: (() => Promise<AdminApp>) | null = null;
  /** The load that requests are waiting for. */
  #loading: Promise<boolean> | null = null;
  /** They outlast a reload of the settings. */
  #sessions: Promise<Sessions> | null = null;
  /** It holds the provider's tokens, and also outlasts a reload. */
  #rechecks: SsoRechecks | null = null;

  /** @throws BrokerError RMQ-1003. */
  static async claim(settings: HttpSettings, log: Logger = SILENT_LOGGER): Promise<HttpPort> {
    const { host, port } = settings;
    const tls = settings.tls.enabled ? (await import('./https-server.js')).openTls(settings.tls, log.child({ listener: 'http' })) : null;
    const server = tls?.server ?? createServer({ ...HTTP_DEADLINES, maxHeaderSize: HEADER_BYTES_MAX });
    limitConnections(server);
    await new Promise<void>((resolve, reject) => {
      server.once('error', (error) => {
        const why = systemCodeOf(error) === 'EADDRINUSE' ? 'in use' : error.message;
        const cure = 'Stop the process that uses the port, or set http.port (0 picks a free one)';
        reject(new BrokerError('RMQ-1003', `on ${authorityOf(host, port)} (http): ${why}`, { cause: error, cure }));
      });
      server.listen({ host, port, exclusive: true }, resolve);
    });
    return new HttpPort(settings, server, tls?.secure ?? null);
  }

  private constructor(settings: HttpSettings, server: Server, secure: HttpPort['secure'] | null) {
    const bound = server.address();
    this.#settings = settings;
    this.#server = server;
    if (secure !== null) this.secure = secure;
    this.port = typeof bound === 'object' && bound !== null ? bound.port : settings.port;
    this.address = authorityOf(settings.host, this.port);
    server.on('request', (request, response) => void this.#onRequest(request, response));
    server.unref(); // The node's life does not hang on it.
  }

  /** As a browser on this machine writes it. */
  get url(): string {
    const { host, tls } = this.#settings;
    const reachable = host === '0.0.0.0' ? '127.0.0.1' : host === '::' ? '::1' : host;
    return `${tls.enabled ? 'https' : 'http'}://${authorityOf(reachable, this.port)}`;
  }

  /**
   * The port by other settings. One that stays where it is takes them over; else the new one is there before the old one goes, if both fit.
   * @throws BrokerError RMQ-1003, RMQ-1005: then the old one goes on.
   */
  static async replace(known: HttpPort | null, settings: HttpSettings, served: Served): Promise<HttpPort | null> {
    const before = known === null ? null : known.#settings;
    if (JSON.stringify(before) === JSON.stringify(settings) || (before === null && !settings.enabled)) return known;
    if (known !== null && before !== null && settings.enabled && placeOf(before) === placeOf(settings)) {
      known.#settings = settings;
      known.serve(served);
      return known;
    }
    if (!settings.enabled) {
      await known?.close();
      return null;
    }
    const isInTheWay = before !== null && before.port === settings.port && settings.port !== 0;
    if (isInTheWay) await known?.stopListening();
    try {
      const port = await HttpPort.claim(settings, served.log);
      port.serve(served);
      await known?.close();
      return port;
    } catch (error) {
      if (isInTheWay) known?.listenAgain();
      throw error;
    }
  }

  /** From now on it answers for the node. @throws BrokerError RMQ-1005 if the token cannot be kept. */
  serve(served: Served): void {
    const { access, dataPath, log } = served;
    const { metrics, token: given, behind_proxy: isBehindProxy, oidc } = this.#settings;
    const token = given === '' ? keptToken(dataPath, 'http-token') : given;
    void this.#closeApp();
    this.#log = log;
    // The file may have a sign-out that the other nodes have not heard of, which must not wait for a request.
    if (access.sessions?.hasOtherNodes() === true) this.#openSessions(served).catch((error) => this.#onLoadFailed(error));
    this.#load = async (): Promise<AdminApp> => {
      const [{ openAdminApp }, { AccessToken }, sessions, { SingleSignOn }, rechecking] = await Promise.all([
        import('../../../admin/http/app.js'),
        import('../../../admin/http/access-token.js'),
        this.#openSessions(served),
        import('../../../admin/oidc/single-sign-on.js'),
        import('../../../admin/http/sso-rechecks.js'),
      ]);
      // A node that has only the role meta has no operators and no audit log.
      const hasSso = oidc.issuer !== '' && access.sessions !== undefined;
      const origin = (): string => browserOriginOf(this.#settings, access.publicHost ?? '', this.port) ?? this.url;
      this.#rechecks ??= new rechecking.SsoRechecks({ sessions, access, clock: served.clock ?? new SystemClock(), log });
      const sso = hasSso ? new SingleSignOn(oidc, origin, new SystemClock()) : null;
      if (oidc === this.#settings.oidc) this.#rechecks.use(sso); // A later reload may have overtaken this load.
      return await openAdminApp({
        access,
        token: new AccessToken(token),
        metrics,
        isBehindProxy,
        sessions,
        sso,
        rechecks: this.#rechecks,
        log,
        server: this.#server,
      });
    };
    // The rechecks must not wait for a request to learn of the new settings.
    if (this.#rechecks !== null) this.#loading = this.#loadApp(this.#load);
  }

  /** Its port is free for another one; requests under way end. */
  stopListening(): Promise<void> {
    return new Promise((resolve) => {
      this.#app?.endStreams();
      this.#server.close(() => resolve());
      this.#server.closeAllConnections();
    });
  }

  listenAgain(): void {
    this.#server.listen({ host: this.#settings.host, port: this.port, exclusive: true });
  }

  /** Requests under way end at once: clients ask another node. */
  async close(): Promise<void> {
    const closed = this.#closeApp();
    this.#rechecks?.close();
    this.#server.close();
    this.#server.closeAllConnections();
    (await this.#sessions?.catch(() => null))?.close();
    await closed;
  }

  /** Takes the app out of service at once, and makes a load that is under way outdated. Clients of event streams connect again. */
  async #closeApp(): Promise<void> {
    const app = this.#app;
    this.#app = null;
    this.#load = null;
    this.#loading = null;
    app?.endStreams();
    await app?.close();
  }

  #openSessions({ access, dataPath, log, clock = new SystemClock() }: Served): Promise<Sessions> {
    this.#sessions ??= Promise.all([import('../../../admin/http/sessions.js'), import('./session-file.js')])
      .then(([{ Sessions: NodeSessions }, { SessionFile }]) => new NodeSessions(clock, new SessionFile(dataPath, log), access.sessions))
      .catch((error: unknown) => {
        this.#sessions = null; // The next load tries again.
        throw error;
      });
    return this.#sessions;
  }

  /** @returns false if the app for the current settings could not be loaded. */
  async #loadApp(load: () => Promise<AdminApp>): Promise<boolean> {
    const app = await load().catch((error) => this.#onLoadFailed(error));
    // The settings may have been reloaded in the meantime. The app must not serve with the old token then.
    if (this.#load !== load) {
      await app?.close();
      return true;
    }
    this.#app = app;
    this.#loading = null;
    return app !== null;
  }

  #onLoadFailed(error: unknown): null {
    this.#log.error('http.load-failed', 'the HTTP API could not be loaded; the next request tries again', { error });
    return null;
  }

  async #onRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    while (this.#app === null && this.#load !== null) {
      this.#loading ??= this.#loadApp(this.#load);
      if (!(await this.#loading)) break;
    }
    if (this.#app !== null) this.#app.onRequest(request, response);
    else if (request.url === ALIVE) answerWithoutApp(response, 200, 'ok');
    else answerWithoutApp(response, 503, this.#load === null ? 'starting' : 'unavailable');
  }
}

function answerWithoutApp(response: ServerResponse, code: number, status: string): void {
  response.writeHead(code, { 'content-type': 'application/json', 'retry-after': '1' });
  response.end(JSON.stringify({ status }));
}

/** Where it listens, and how. Its certificates are none of that: they change while it listens. */
export function placeOf({ host, port, tls }: Pick<HttpSettings, 'host' | 'port' | 'tls'>): string {
  const { enabled, version_min, version_max, ciphers } = tls;
  return JSON.stringify([host, port, enabled, ...(enabled ? [version_min, version_max, ciphers] : [])]);
}
