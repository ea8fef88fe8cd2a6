import type { Server } from 'node:http';
import { createServer } from 'node:https';
import { HEADER_BYTES_MAX } from '../../../admin/http/request-limits.js';
import { LOGIN_MS_MAX } from '../../../base/before-login.js';
import type { Logger } from '../../../base/logger.js';
import type { HttpTlsSettings } from '../../../settings/http-schema.js';
import { ListenerEvents } from '../../../transport/listener-events.js';
import { classifyNodeFailure } from '../../../transport/tls/handshake-failure.js';
import { contextOptionsOf, ServerNames, type TlsMaterial } from '../../../transport/tls/material.js';
import { HTTP_DEADLINES } from './http-limits.js';

/** A server that refuses everybody until it has a certificate. */
export interface HttpsServer {
  readonly server: Server;
  /** Connections from now on have this one. */
  readonly secure: (material: TlsMaterial) => void;
}

export function openTls({ version_min: versionMin, version_max: versionMax, ciphers }: HttpTlsSettings, log: Logger): HttpsServer {
  const rules = { verify: 'none', versionMin, versionMax, ciphers, crlScope: 'chain' } as const;
  let names: ServerNames | null = null;
  const server = createServer({
    ...HTTP_DEADLINES,
    handshakeTimeout: LOGIN_MS_MAX,
    maxHeaderSize: HEADER_BYTES_MAX,
    SNICallback: (name, done) => done(null, names?.contextOf(name)),
  });
  // The HTTP ports have no counters of handshakes.
  const events = new ListenerEvents(new Float64Array(0), log, () => performance.now());
  server.prependListener('tlsClientError', (error, socket) => {
    const failure = classifyNodeFailure(error, socket, '');
    // Health checks and browsers open connections that they never use.
    if (failure.reason !== 'closed') events.onHandshakeFailed(failure, socket.remoteAddress ?? '');
  });
  return {
    server,
    secure(material) {
      names = new ServerNames(material, rules);
      server.setSecureContext(contextOptionsOf(material, rules));
    },
  };
}
