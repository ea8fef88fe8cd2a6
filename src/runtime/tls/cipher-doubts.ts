import { Duplex } from 'node:stream';
import { connect, createSecureContext, TLSSocket } from 'node:tls';
import type { ListenerDefinition } from '../../settings/listeners.js';
import { isOfTls13, TLS13_SUITES, unknownIanaNames, withOpenSslNames } from '../../transport/tls/ciphers.js';
import { contextOptionsOf, NO_AUTHORITIES, type TlsMaterial, type TlsVersion } from '../../transport/tls/material.js';
import { rulesOf } from './check-material.js';

/* OpenSSL accepts ciphers that it can never choose, such as those for RSA with an ECDSA certificate. Only a handshake shows that. */

const EVERY_CIPHER = `${TLS13_SUITES.join(':')}:ALL:COMPLEMENTOFALL:@SECLEVEL=0`;

/** Returns phrases about the listener's `ciphers`. @param material is null if the listener has no usable certificate of its own. */
export async function doubtsOfCiphers(listener: ListenerDefinition, material: TlsMaterial | null): Promise<string[]> {
  const { ciphers, version_min, version_max, psk_file } = listener;
  if (ciphers === '') return [];
  const doubts = unknownIanaNames(ciphers).map((name) => `${name} is not a known cipher, and is ignored`);
  if (material === null || psk_file !== '') return doubts;
  // A list that has only suites of TLS 1.3 turns TLS 1.2 off on purpose.
  const wantsTls12 = version_max === '1.2' || !withOpenSslNames(ciphers).split(':').every(isOfTls13);
  const versions = new Set([version_min, version_max].filter((version) => version === '1.3' || wantsTls12));
  for (const version of versions) {
    if (await completesHandshake(listener, material, version)) continue;
    const hint = version === '1.2' ? "; a cipher must suit the type of the certificate's key, and DHE is not offered" : '';
    doubts.push(`no client can connect with TLS ${version}, because the list has no usable cipher for it${hint}`);
  }
  return doubts;
}

/** Runs a handshake in memory, with a client that offers every cipher. */
function completesHandshake(listener: ListenerDefinition, material: TlsMaterial, version: TlsVersion): Promise<boolean> {
  const near: Duplex = streamTo(() => far);
  const far: Duplex = streamTo(() => near);
  const secureContext = createSecureContext(contextOptionsOf(material, { ...rulesOf(listener), verify: 'none' }));
  const server = new TLSSocket(far, { isServer: true, secureContext });
  const client = connect({
    socket: near,
    ca: NO_AUTHORITIES,
    rejectUnauthorized: false,
    ciphers: EVERY_CIPHER,
    minVersion: `TLSv${version}`,
    maxVersion: `TLSv${version}`,
  });
  return new Promise<boolean>((resolve) => {
    client.once('secureConnect', () => resolve(true));
    for (const socket of [client, server]) socket.on('error', () => resolve(false)).once('close', () => resolve(false));
  }).finally(() => {
    client.destroy();
    server.destroy();
  });
}

function streamTo(other: () => Duplex): Duplex {
  return new Duplex({
    read: (): void => {},
    write: (bytes: Buffer, _encoding, done): void => {
      other().push(bytes);
      done();
    },
  });
}
