import { fork } from 'node:child_process';
import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, existsSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { makeDurableDirectory, writeDurableFile } from '../../../base/durable-file.js';
import type { KeyPair } from '../../../transport/tls/material.js';
import type { CertificateTerms } from './issue-certificate.js';

/*
  Certificates for a broker that has none: an authority that is made once, in data_path/secrets, and a certificate of it for this
  machine. Clients that are told to trust development-ca.pem can verify the broker.
*/

type Issue = (terms: CertificateTerms) => Promise<string>;

const DAY_MS = 86_400_000;
const AUTHORITY_MS = 3650 * DAY_MS;
const SERVER_MS = 397 * DAY_MS;
/** A server certificate is made anew when it has less left. */
const RENEW_MS = 30 * DAY_MS;
/** Clocks differ. */
const BACKDATE_MS = 3_600_000;
const LOCAL_NAMES = ['localhost', '127.0.0.1', '::1'];

const CA_CERT = 'development-ca.pem';
const CA_KEY = 'development-ca.key';
const SERVER_CERT = 'development-server.pem';
const SERVER_KEY = 'development-server.key';

export function secretsPathOf(dataPath: string): string {
  return join(dataPath, 'secrets');
}

/** What clients are told to trust. */
export function authorityPathOf(dataPath: string): string {
  return join(secretsPathOf(dataPath), CA_CERT);
}

/** Certificate and key of this machine, from its files or made now. */
export async function developmentPair(dataPath: string, nowMs: number): Promise<KeyPair> {
  const folder = secretsPathOf(dataPath);
  const authority = readPair(folder, CA_CERT, CA_KEY);
  const server = readPair(folder, SERVER_CERT, SERVER_KEY);
  if (authority !== null && server !== null && isGood(server, authority, nowMs))
    return { cert: server.cert + authority.cert, key: server.key };
  const made = await withIssuer((issue) => make(issue, folder, authority, nowMs));
  return { cert: made.server.cert + made.authority.cert, key: made.server.key };
}

/** Returns a certificate with the same type of key, for trial handshakes. No file is read or written. */
export async function trialPair(nowMs: number): Promise<KeyPair> {
  const { publicKey, privateKey } = newKeys();
  const terms = { commonName: 'localhost', publicKey, signingKey: privateKey, names: [{ type: 'dns', value: 'localhost' }] } as const;
  const validity = { notBefore: new Date(nowMs - BACKDATE_MS), notAfter: new Date(nowMs + DAY_MS) };
  return {
    cert: await withIssuer(async (issue) => {
      const authority = await issue({ ...terms, ...validity, authority: null });
      return await issue({ ...terms, ...validity, authority });
    }),
    key: privateKey,
  };
}

/** When it should be looked at again: milliseconds since the epoch. */
export function renewalOf(pair: KeyPair): number {
  return Date.parse(new X509Certificate(pair.cert).validTo) - RENEW_MS;
}

function readPair(folder: string, cert: string, key: string): KeyPair | null {
  if (!existsSync(join(folder, cert)) || !existsSync(join(folder, key))) return null;
  return { cert: readFileSync(join(folder, cert), 'utf8'), key: readFileSync(join(folder, key), 'utf8') };
}

/** False: it was signed by another authority, ends soon, or the machine has another name now. */
function isGood(server: KeyPair, authority: KeyPair, nowMs: number): boolean {
  const certificate = new X509Certificate(server.cert);
  const isOurs = certificate.verify(new X509Certificate(authority.cert).publicKey);
  return isOurs && renewalOf(server) > nowMs && certificate.checkHost(hostNameHere(), { subject: 'never' }) !== undefined;
}

/** The host name in a form that a certificate can have. */
function hostNameHere(): string {
  const name = hostname().toLowerCase();
  return /^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/.test(name) ? name : 'localhost';
}

async function make(issue: Issue, folder: string, known: KeyPair | null, nowMs: number): Promise<{ authority: KeyPair; server: KeyPair }> {
  const isUsable = known !== null && Date.parse(new X509Certificate(known.cert).validTo) > nowMs + SERVER_MS;
  makeDurableDirectory(folder, 0o700);
  chmodSync(folder, 0o700);
  const authority = isUsable ? known : await makeAuthority(issue, folder, nowMs);
  return { authority, server: await makeServer(issue, folder, authority, nowMs) };
}

async function makeAuthority(issue: Issue, folder: string, nowMs: number): Promise<KeyPair> {
  const { publicKey, privateKey } = newKeys();
  const cert = await issue({
    commonName: `RobustMQ development CA of ${hostNameHere()}`,
    publicKey,
    authority: null,
    signingKey: privateKey,
    names: [],
    notBefore: new Date(nowMs - BACKDATE_MS),
    notAfter: new Date(nowMs + AUTHORITY_MS),
  });
  return writePair(folder, CA_CERT, CA_KEY, cert, privateKey);
}

async function makeServer(issue: Issue, folder: string, authority: KeyPair, nowMs: number): Promise<KeyPair> {
  const { publicKey, privateKey } = newKeys();
  const name = hostNameHere();
  const cert = await issue({
    commonName: name,
    publicKey,
    authority: authority.cert,
    signingKey: authority.key,
    notBefore: new Date(nowMs - BACKDATE_MS),
    notAfter: new Date(nowMs + SERVER_MS),
    names: [...new Set([...LOCAL_NAMES, name])].map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value })),
  });
  return writePair(folder, SERVER_CERT, SERVER_KEY, cert, privateKey);
}

/** The library runs in a process of its own. In this one it would keep about 10 MiB, even after the end of a thread. */
async function withIssuer<Result>(use: (issue: Issue) => Promise<Result>): Promise<Result> {
  const entry = new URL('../../../../workers/certificate.js', import.meta.url);
  const child = fork(entry, { execArgv: [], serialization: 'advanced', stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
  const ended = new AbortController();
  child.on('exit', () => ended.abort()).on('error', (error) => ended.abort(error));
  try {
    return await use(async (terms) => {
      child.send(terms);
      const [pem] = await once(child, 'message', { signal: ended.signal });
      return pem;
    });
  } finally {
    if (child.connected) child.disconnect();
  }
}

function newKeys(): { publicKey: string; privateKey: string } {
  return generateKeyPairSync('ec', {
    namedCurve: 'P-256',
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  });
}

/** The key first: a certificate without its key would be of no use. Each file is there whole or not at all. */
function writePair(folder: string, certName: string, keyName: string, cert: string, key: string): KeyPair {
  writeDurableFile(join(folder, keyName), key);
  writeDurableFile(join(folder, certName), cert);
  return { cert, key };
}
