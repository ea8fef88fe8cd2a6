import { randomBytes, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import { BrokerError, systemCodeOf } from '../../../base/errors.js';
import { textOf } from '../../../base/file-text.js';
import { blocksOf, checkPair, type PemKind, readPem } from '../../../base/pem-file.js';
import type { ListenerDefinition } from '../../../settings/listeners.js';
import type { GrpcTlsSettings } from '../../../settings/metadata-schema.js';
import { isIssuedBy } from '../../../transport/tls/authorities.js';
import { type KeyPair, TICKET_KEYS_BYTES, type TlsMaterial } from '../../../transport/tls/material.js';
import { parsePskFile } from '../../../transport/tls/psk-file.js';
import { RevocationList } from '../../../transport/tls/revocation-list.js';
import { type FileFlaw, flawsOfAuthorities, flawsOfBlocks, flawsOfChain } from './file-flaws.js';

/* Files of certificates and keys, read and checked one by one, so that the operator hears which of them is wrong, and how. */

/** Certificate and key of the port by which nodes reach each other: PEM. */
export interface PeerFiles extends KeyPair {
  readonly ca: string;
  /** The value of `grpc.tls.peer_name`. */
  readonly peerName?: string | undefined;
}

/** @param flaws receives the flaws of the files. @throws BrokerError RMQ-1038. */
export function readMaterial(definition: ListenerDefinition, development: KeyPair | null, flaws: FileFlaw[] = []): TlsMaterial {
  const { name, cert, key, ca, crl, psk_file, sni, verify } = definition;
  const own = cert === '' ? development : withChain(definition, readPair(name, { cert, key }, flaws), flaws);
  if (own === null) throw new BrokerError('RMQ-1038', `(${name}: the development CA has not issued a certificate yet)`);
  const flawsInEffect = verify === 'none' ? [] : flaws;
  return {
    ...own,
    ca: readOptional(`${name}.ca`, ca, 'certificate', flawsInEffect),
    crl: readRevocationLists(`${name}.crl`, crl, flawsInEffect),
    byServerName: sni.map((pair) => ({ host: pair.host, ...readPair(`${name}.sni[${pair.host}]`, pair, flaws) })),
    preSharedKeys: psk_file === '' ? new Map() : parsePskFile(readText(`${name}.psk_file`, psk_file), psk_file),
    ticketKeys: randomBytes(TICKET_KEYS_BYTES),
  };
}

/** null: the settings name none. @throws BrokerError RMQ-1038. */
export function readPeerFiles(settings: GrpcTlsSettings, flaws: FileFlaw[] = []): PeerFiles | null {
  if (settings.cert === '') return null;
  const files = { ...readPair('grpc.tls', settings, flaws), ca: readOptional('grpc.tls.ca', settings.ca, 'certificate', flaws) };
  try {
    createSecureContext(files);
  } catch (error) {
    throw new BrokerError('RMQ-1038', `(grpc.tls.cert = "${settings.cert}": ${error instanceof Error ? error.message : String(error)})`, {
      cause: error,
    });
  }
  return { ...files, peerName: settings.peer_name };
}

/** Reads the files with which a bridge connects. Those that the settings do not name are left out. @throws BrokerError RMQ-1038. */
export function readClientFiles(table: string, { cert, key, ca }: KeyPair & { readonly ca: string }): Partial<PeerFiles> {
  return {
    ...(cert !== '' && key !== '' && readPair(table, { cert, key }, [])),
    ...(ca !== '' && { ca: readOptional(`${table}.ca`, ca, 'certificate', []) }),
  };
}

/** Appends the issuers of a lone certificate in their order, as OpenSSL does with Mosquitto's `cafile`. That file may be a whole bundle. */
function withChain({ name, chain }: ListenerDefinition, pair: KeyPair, flaws: FileFlaw[]): KeyPair {
  if (chain === '') return pair;
  const file = readPem(`${name}.chain`, chain, 'certificate', readFileSync);
  if (blocksOf(pair.cert, 'certificate').length > 1) return pair;
  const candidates = blocksOf(file.text, 'certificate').map((block) => new X509Certificate(block));
  // A CA that was renewed with its old key may stand in the file twice.
  candidates.sort((left, right) => Date.parse(right.validTo) - Date.parse(left.validTo));
  const path = [new X509Certificate(pair.cert)];
  for (let last = path[0]; last.subject !== last.issuer; last = path[path.length - 1]) {
    const issuer = candidates.find((candidate) => !path.includes(candidate) && isIssuedBy(last, candidate));
    if (issuer === undefined) break;
    path.push(issuer);
  }
  flaws.push(...flawsOfBlocks(file), ...flawsOfChain(file, path));
  return { cert: pair.cert + path.slice(1).join(''), key: pair.key };
}

function readPair(name: string, { cert, key }: { readonly cert: string; readonly key: string }, flaws: FileFlaw[]): KeyPair {
  const certFile = readPem(`${name}.cert`, cert, 'certificate', readFileSync);
  const keyFile = readPem(`${name}.key`, key, 'key', readFileSync);
  checkPair(certFile, keyFile);
  flaws.push(...flawsOfBlocks(certFile));
  return { cert: certFile.text, key: keyFile.text };
}

function readOptional(setting: string, path: string, kind: PemKind, flaws: FileFlaw[]): string {
  if (path === '') return '';
  const file = readPem(setting, path, kind, readFileSync);
  flaws.push(...flawsOfBlocks(file), ...(kind === 'certificate' ? flawsOfAuthorities(file) : []));
  return file.text;
}

/** A list that cannot be applied refuses its file, because the clients that it revokes would keep their access. */
function readRevocationLists(setting: string, path: string, flaws: FileFlaw[]): string {
  const text = readOptional(setting, path, 'revoked-list', flaws);
  const list = RevocationList.allIn(text).find(({ obstacle }) => obstacle !== null);
  if (list === undefined) return text;
  const cure = 'Put only full revocation lists into the file, signed with RSA, ECDSA or EdDSA';
  throw new BrokerError('RMQ-1038', `(${setting} = "${path}": the list of "${list.name}" ${list.obstacle})`, { cure });
}

function readText(setting: string, path: string): string {
  try {
    return textOf(readFileSync(path));
  } catch (error) {
    throw new BrokerError('RMQ-1038', `(${setting} = "${path}": ${systemCodeOf(error)})`, { cause: error });
  }
}
