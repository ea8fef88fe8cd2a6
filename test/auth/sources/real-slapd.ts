import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { freePort } from '../../harness/free-port.js';
import { withoutOpenssl } from '../../harness/requirements.js';
import { certificateFor, directoryFor, programPath, startServer } from './real-server.js';

const slapd = programPath('slapd');
export const NO_SLAPD: string | false = slapd === '' ? 'slapd is not installed' : withoutOpenssl();

function ssha(password: string): string {
  return `{SSHA}${Buffer.concat([createHash('sha1').update(`${password}NaCl`).digest(), Buffer.from('NaCl')]).toString('base64')}`;
}

/** Starts a directory with a few users below `ou=people,dc=example`. */
export async function startSlapd(context: TestContext): Promise<{ port: number; tlsPort: number; ca: string }> {
  const directory = directoryFor(context);
  mkdirSync(join(directory, 'db'));
  const schemas = execFileSync('dpkg-query', ['-L', 'slapd'], { encoding: 'utf8' });
  const schemaOf = (name: string): string => schemas.split('\n').find((path) => path.endsWith(`/schema/${name}.schema`)) ?? '';
  const modules =
    execFileSync('dpkg-query', ['-L', 'slapd'], { encoding: 'utf8' })
      .split('\n')
      .find((path) => /\/back_mdb(-[\d.]+)?\.so/.test(path)) ?? '';
  const config = join(directory, 'slapd.conf');
  const port = await freePort();
  const tlsPort = await freePort();
  const { cert, key, ca } = certificateFor(context);
  writeFileSync(
    config,
    `TLSCertificateFile ${cert}
TLSCertificateKeyFile ${key}
include ${schemaOf('core')}
include ${schemaOf('cosine')}
include ${schemaOf('inetorgperson')}
modulepath ${join(modules, '..')}
moduleload back_mdb
database mdb
suffix "dc=example"
rootdn "cn=admin,dc=example"
rootpw adminpw
directory ${join(directory, 'db')}
access to attrs=userPassword by self write by anonymous auth by * none
access to * by * read
`,
  );
  const person = (uid: string, password: string, more = ''): string =>
    `dn: uid=${uid},ou=people,dc=example\nobjectClass: inetOrgPerson\nuid: ${uid.replaceAll('\\', '')}\ncn: x\nsn: x\nuserPassword: ${password}\n${more}\n`;
  const ldif = join(directory, 'entries.ldif');
  writeFileSync(
    ldif,
    `dn: dc=example\nobjectClass: dcObject\nobjectClass: organization\no: example\ndc: example\n
dn: ou=people,dc=example\nobjectClass: organizationalUnit\nou: people\n
${person('alice', ssha('secret'), 'description: site/1/#\ndescription: site/2/#\ntitle: TRUE\nmail: Alice.Smith@example.com\n')}
${person('bob', 'plain')}
${person('o\\,dd', ssha('secret'))}
dn: uid=\\\\,ou=people,dc=example\nobjectClass: inetOrgPerson\nuid: \\\ncn: x\nsn: x\nuserPassword: secret\n`,
  );
  execFileSync(programPath('slapadd'), ['-f', config, '-l', ldif], { stdio: 'pipe' });
  await startServer(context, slapd, ['-f', config, '-h', `ldap://127.0.0.1:${port} ldaps://127.0.0.1:${tlsPort}`, '-d', '0'], port);
  return { port, tlsPort, ca };
}
