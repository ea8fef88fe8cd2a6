import { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { type ConnectionOptions, connect, createServer, type TLSSocket } from 'node:tls';
import { assert } from '../../../base/assert.js';
import { ARRIVALS_BATCH } from '../../../native/arrivals.js';
import { loadNative } from '../../../native/binding.js';
import type { TlsEngineChoice } from '../../../transport/tls/choose-engine.js';
import { TLS13_SUITES } from '../../../transport/tls/ciphers.js';
import {
  contextOptionsOf,
  NO_AUTHORITIES,
  ServerNames,
  type TlsMaterial,
  type TlsRules,
  type TlsVersion,
} from '../../../transport/tls/material.js';
import { nativeContextOf } from '../../../transport/tls/native-context.js';

/* Makes handshakes with the engine that serves a listener, within this process and without a port. */

const EVERY_CIPHER = `${TLS13_SUITES.join(':')}:ALL:COMPLEMENTOFALL:@SECLEVEL=0`;
/** Without ciphers of certificates, a handshake of TLS 1.2 can succeed only by the key. */
const EVERY_PSK_CIPHER = `${TLS13_SUITES.join(':')}:PSK:@SECLEVEL=0`;

export interface TrialClient {
  readonly version: TlsVersion;
  /** The name that it asks for (SNI), or empty. */
  readonly serverName: string;
  readonly preSharedKey: readonly [identity: string, key: Uint8Array] | null;
}

/** Resolves with OpenSSL's reason for a failure, or with null if the handshake succeeds. */
export type Trial = (client: TrialClient) => Promise<string | null>;

/** The client has no certificate, so one is asked for but not required. @throws Error if the engine refuses the material. */
export function openTrial(material: TlsMaterial, listenerRules: TlsRules, engine: TlsEngineChoice['kind']): Trial {
  const rules: TlsRules = { ...listenerRules, verify: listenerRules.verify === 'none' ? 'none' : 'optional' };
  return engine === 'native' ? nativeTrial(material, rules) : nodeTrial(material, rules);
}

function nativeTrial(material: TlsMaterial, rules: TlsRules): Trial {
  const binding = loadNative();
  assert(!('unavailable' in binding), 'native TLS is chosen only with the addon');
  const context = nativeContextOf(material, rules, []);
  return async (trialClient) => {
    const [descriptor, clientDescriptor] = binding.openSocketPair();
    const reports = new Int32Array(ARRIVALS_BATCH);
    let onEnded = (): void => {};
    const sockets = new binding.Arrivals(reports, (count) => {
      if (reports.subarray(0, count).includes(descriptor)) onEnded();
    });
    sockets.add(descriptor);
    const client = startClient(new Socket({ fd: clientDescriptor }), trialClient);
    try {
      if (!sockets.startTls(descriptor, context)) return 'the system refused the handshake thread';
      await new Promise<void>((resolve) => {
        onEnded = resolve;
      });
      const { isOpen, failure } = sockets.handshakeOf(descriptor);
      return isOpen ? null : failure || 'the client refused to go on';
    } finally {
      client.destroy();
      sockets.close();
    }
  };
}

function nodeTrial(material: TlsMaterial, rules: TlsRules): Trial {
  const names = new ServerNames(material, rules);
  const server = createServer({
    ...contextOptionsOf(material, rules),
    requestCert: rules.verify !== 'none',
    rejectUnauthorized: false,
    SNICallback: (name, done) => done(null, names.contextOf(name)),
    ...(material.preSharedKeys.size > 0 && {
      pskCallback: (_: TLSSocket, identity: string) => material.preSharedKeys.get(identity) ?? null,
    }),
  });
  return (trialClient) => {
    const near: Duplex = streamTo(() => far);
    const far: Duplex = streamTo(() => near);
    const client = startClient(near, trialClient);
    return new Promise<string | null>((resolve) => {
      server.once('secureConnection', (socket) => {
        // TLS 1.3 goes on with the certificate if the key does not suit the cipher.
        const isKeyUnused = trialClient.preSharedKey !== null && trialClient.version === '1.3' && !socket.isSessionReused();
        socket.on('error', () => {}); // The client leaves without a goodbye.
        resolve(isKeyUnused ? 'the pre-shared key was named but not used' : null);
      });
      server.once('tlsClientError', (error) => resolve('reason' in error ? String(error.reason) : error.message));
      server.emit('connection', far);
    }).finally(() => {
      server.removeAllListeners('secureConnection').removeAllListeners('tlsClientError');
      client.destroy();
      far.destroy();
    });
  };
}

/** The client offers every cipher and verifies nothing, so only the listener can make the handshake fail. */
function startClient(socket: Duplex, { version, serverName, preSharedKey }: TrialClient): TLSSocket {
  const options: ConnectionOptions = {
    socket,
    ca: NO_AUTHORITIES,
    rejectUnauthorized: false,
    ciphers: preSharedKey === null ? EVERY_CIPHER : EVERY_PSK_CIPHER,
    minVersion: `TLSv${version}`,
    maxVersion: `TLSv${version}`,
    ...(serverName !== '' && { servername: serverName }),
    ...(preSharedKey !== null && { pskCallback: () => ({ identity: preSharedKey[0], psk: preSharedKey[1] }) }),
  };
  return connect(options).on('error', () => socket.destroy());
}

function streamTo(other: () => Duplex): Duplex {
  return new Duplex({
    read: (): void => {},
    write: (bytes: Buffer, _encoding, done): void => {
      other().push(bytes);
      done();
    },
    destroy: (_error, done): void => {
      other().push(null);
      done(null);
    },
  });
}
