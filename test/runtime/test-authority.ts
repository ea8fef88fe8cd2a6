import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { KeyPair } from '../../src/transport/tls/material.js';

const CONFIG = `
[ca]
default_ca = it
[it]
database = index.txt
default_md = sha256
default_crl_days = 30
crl_extensions = list
[list]
authorityKeyIdentifier = keyid
[req]
distinguished_name = dn
[dn]
[authority]
basicConstraints = critical, CA:true
keyUsage = critical, keyCertSign, cRLSign
`;

const folders: string[] = [];
process.on('exit', () => {
  for (const folder of folders) rmSync(folder, { recursive: true, force: true });
});

interface IssueOptions {
  readonly keyType?: 'ecdsa' | 'rsa';
  /** One more extension, as a line of OpenSSL's configuration. */
  readonly extension?: string;
  /** The default is 20. Authorities last for 30. */
  readonly days?: number;
}

/** An authority by OpenSSL's own program, in a directory that goes with the process. */
export class TestAuthority {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'robustmq-ca-'));
  #serial = 1;

  /** @param parent makes it an intermediate authority. */
  constructor(name: string, parent?: TestAuthority, keyType: IssueOptions['keyType'] = 'ecdsa') {
    folders.push(this.folder);
    writeFileSync(this.path('openssl.cnf'), CONFIG);
    writeFileSync(this.path('index.txt'), '');
    this.#newKey('ca', keyType);
    this.#run(
      'req',
      '-x509',
      '-new',
      '-key',
      'ca.key',
      '-subj',
      `/CN=${name}`,
      '-days',
      '30',
      '-extensions',
      'authority',
      '-out',
      'ca.pem',
      ...(parent === undefined ? [] : ['-CA', parent.path('ca.pem'), '-CAkey', parent.path('ca.key')]),
    );
  }

  /** A file of the directory. */
  path(name: string): string {
    return join(this.folder, name);
  }

  read(name: string): Buffer {
    return readFileSync(this.path(name));
  }

  pair(name: string): KeyPair {
    return { cert: String(this.read(`${name}.pem`)), key: String(this.read(`${name}.key`)) };
  }

  /** Makes `<name>.pem` and `<name>.key`. @param alternativeNames as `DNS:a.example,URI:x:y`. */
  issue(name: string, subject: string, alternativeNames = 'DNS:localhost,IP:127.0.0.1', options: IssueOptions = {}): KeyPair {
    this.#newKey(name, options.keyType);
    writeFileSync(this.path(`${name}.ext`), `subjectAltName = ${alternativeNames}\n${options.extension ?? ''}\n`);
    this.#run('req', '-new', '-key', `${name}.key`, '-subj', subject, '-out', `${name}.csr`);
    const serial = String(this.#serial++);
    this.#run(
      ...[
        'x509',
        '-req',
        '-in',
        `${name}.csr`,
        '-CA',
        'ca.pem',
        '-CAkey',
        'ca.key',
        '-set_serial',
        serial,
        '-days',
        String(options.days ?? 20),
      ],
      ...['-extfile', `${name}.ext`, '-out', `${name}.pem`],
    );
    return this.pair(name);
  }

  /** Writes `crl.pem` with everything that was revoked, and this one. */
  revoke(name?: string): void {
    if (name !== undefined) this.#run('ca', '-config', 'openssl.cnf', '-keyfile', 'ca.key', '-cert', 'ca.pem', '-revoke', `${name}.pem`);
    this.#run('ca', '-config', 'openssl.cnf', '-keyfile', 'ca.key', '-cert', 'ca.pem', '-gencrl', '-out', 'crl.pem');
  }

  /** Returns a list of everything that was revoked. @param extensions lines of OpenSSL's configuration. @param flags of `openssl ca`. */
  listWith(extensions: string, ...flags: string[]): string {
    writeFileSync(this.path('list.cnf'), `${CONFIG}[own]\n${extensions}\n`);
    this.#run(
      'ca',
      '-config',
      'list.cnf',
      '-keyfile',
      'ca.key',
      '-cert',
      'ca.pem',
      '-gencrl',
      '-crlexts',
      'own',
      '-out',
      'own.pem',
      ...flags,
    );
    return String(this.read('own.pem'));
  }

  #newKey(name: string, keyType: IssueOptions['keyType']): void {
    if (keyType === 'rsa') this.#run('genrsa', '-out', `${name}.key`, '2048');
    else this.#run('ecparam', '-name', 'prime256v1', '-genkey', '-noout', '-out', `${name}.key`);
  }

  #run(...args: readonly string[]): void {
    const config = args[0] === 'req' ? ['-config', 'openssl.cnf'] : [];
    // The sanitizers, which are preloaded into some tests, would only slow OpenSSL down.
    execFileSync('openssl', [...args, ...config], { cwd: this.folder, stdio: 'pipe', env: { ...process.env, LD_PRELOAD: '' } });
  }
}
