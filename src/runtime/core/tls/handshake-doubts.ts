import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { blocksOf } from '../../../base/pem-file.js';
import type { ListenerDefinition } from '../../../settings/listeners.js';
import { Authorities } from '../../../transport/tls/authorities.js';
import { CertificateFields } from '../../../transport/tls/certificate-fields.js';
import type { TlsEngineChoice } from '../../../transport/tls/choose-engine.js';
import { isOfTls13, unknownIanaNames, withOpenSslNames } from '../../../transport/tls/ciphers.js';
import type { TlsMaterial, TlsVersion } from '../../../transport/tls/material.js';
import { rulesOf } from './check-material.js';
import { openTrial, type Trial, type TrialClient } from './trial-handshake.js';

/* OpenSSL accepts settings with which it can never finish a handshake, such as ciphers for RSA with an ECDSA certificate. */

const SERVER_AUTHENTICATION = '1.3.6.1.5.5.7.3.1';
const CIPHER_HINT = "; a cipher must suit the type of the certificate's key";

export interface HandshakeDoubt {
  /** The listener's setting that is to blame. */
  readonly key: 'cert' | 'ciphers' | 'crl' | 'psk_file' | 'sni';
  readonly what: string;
  /** Whether a whole kind of client cannot connect at all. */
  readonly refusesClients: boolean;
}

export async function doubtsOfListener(
  listener: ListenerDefinition,
  material: TlsMaterial,
  engine: TlsEngineChoice['kind'],
): Promise<HandshakeDoubt[]> {
  const unknown = unknownIanaNames(listener.ciphers).map(
    (name): HandshakeDoubt => ({ key: 'ciphers', what: `${name} is not a known cipher, and is ignored`, refusesClients: false }),
  );
  const tried = await doubtsOfTrials(listener, material, openTrial(material, rulesOf(listener), engine));
  return [...unknown, ...tried, ...doubtsOfPurposes(material), ...doubtsOfLists(listener, material)];
}

async function doubtsOfTrials(listener: ListenerDefinition, material: TlsMaterial, trial: Trial): Promise<HandshakeDoubt[]> {
  const { ciphers, psk_file, psk_required } = listener;
  const versions = versionsOf(listener);
  const failuresOf = async (client: Omit<TrialClient, 'version'>): Promise<[TlsVersion, string][]> => {
    const failures: [TlsVersion, string][] = [];
    for (const version of versions) {
      const reason = await trial({ ...client, version });
      if (reason !== null) failures.push([version, reason]);
    }
    return failures;
  };
  const doubtsOf = (who: string, key: HandshakeDoubt['key'], failures: readonly [TlsVersion, string][]): HandshakeDoubt[] =>
    failures.map(([version, reason]) => ({
      key: ciphers === '' ? key : 'ciphers',
      what: `${who} can connect with TLS ${version} (${reason})${reason === 'no shared cipher' && key !== 'psk_file' ? CIPHER_HINT : ''}`,
      refusesClients: failures.length === versions.length,
    }));
  const doubts: HandshakeDoubt[] = [];
  const [preSharedKey = null] = material.preSharedKeys;
  if (preSharedKey !== null) {
    doubts.push(...doubtsOf('no client with a pre-shared key', 'psk_file', await failuresOf({ serverName: '', preSharedKey })));
  } else if (psk_required) {
    doubts.push({ key: 'psk_file', what: 'the file has no key, and psk_required is set', refusesClients: true });
  }
  // A listener with pre-shared keys and no certificate of its own may have only their ciphers, on purpose.
  if (psk_required || (psk_file !== '' && listener.cert === '')) return doubts;
  const failures = await failuresOf({ serverName: '', preSharedKey: null });
  doubts.push(...doubtsOf(psk_file === '' ? 'no client' : 'no client without a pre-shared key', 'cert', failures));
  // Clients do not ask for an address by name (RFC 6066, section 3).
  for (const { host } of material.byServerName.filter((pair) => isIP(pair.host) === 0)) {
    const own = await failuresOf({ serverName: host.replace('*', 'any'), preSharedKey: null });
    if (JSON.stringify(own) !== JSON.stringify(failures)) doubts.push(...doubtsOf(`no client that asks for ${host}`, 'sni', own));
  }
  return doubts;
}

function versionsOf({ ciphers, version_min, version_max }: ListenerDefinition): TlsVersion[] {
  // A list that has only suites of TLS 1.3 turns TLS 1.2 off on purpose.
  const wantsTls12 = version_max === '1.2' || ciphers === '' || !withOpenSslNames(ciphers).split(':').every(isOfTls13);
  return [...new Set([version_min, version_max])].filter((version) => version === '1.3' || wantsTls12);
}

function doubtsOfPurposes({ cert, byServerName }: TlsMaterial): HandshakeDoubt[] {
  return [{ host: '', cert }, ...byServerName].flatMap(({ host, cert: pem }): HandshakeDoubt[] => {
    // Node gives the extended key usage under this name, and undefined if the certificate has none.
    const purposes: readonly string[] | undefined = new X509Certificate(pem).keyUsage;
    if (purposes === undefined || purposes.includes(SERVER_AUTHENTICATION)) return [];
    const what = `the certificate${host === '' ? '' : ` of ${host}`} lacks the extended key usage serverAuth, so clients that verify it cannot connect`;
    return [{ key: host === '' ? 'cert' : 'sni', what, refusesClients: true }];
  });
}

/** No trial can show these, because it has no client certificate. */
function doubtsOfLists({ verify, crl_scope }: ListenerDefinition, material: TlsMaterial): HandshakeDoubt[] {
  if (verify === 'none' || material.crl === '') return [];
  const authorities = new Authorities(material, crl_scope);
  const certificates = blocksOf(material.ca, 'certificate').map((block) => new X509Certificate(block));
  // A bundle may have CAs that no client uses.
  const isUsable = (one: X509Certificate): boolean =>
    (crl_scope === 'leaf' || one.subject === one.issuer) && authorities.listsOf(one).length > 0;
  const refusesClients = !certificates.some(isUsable);
  return certificates.flatMap((certificate): HandshakeDoubt[] => {
    if (authorities.listsOf(certificate).length > 0) return [];
    const hasNamesake = authorities.listsNamed(new CertificateFields(certificate).subjectName).length > 0;
    // With the scope `leaf`, a CA that signs only other CAs needs no list, and only the operator knows which those are.
    if (crl_scope === 'leaf' && !hasNamesake) return [];
    const name = (certificate.subject ?? '').replaceAll('\n', ', ');
    const cause = hasNamesake ? `the revocation list of "${name}" is signed by another key` : `there is no revocation list of "${name}"`;
    const cure = hasNamesake ? '' : `; add its list, or set crl_scope = "leaf" if it signs only other CAs`;
    return [{ key: 'crl', what: `${cause}, so all clients below this CA are refused${cure}`, refusesClients }];
  });
}
