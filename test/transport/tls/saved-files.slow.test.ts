import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { readClientFiles, readMaterial } from '../../../src/runtime/core/tls/read-material.js';
import { listenersOf } from '../../../src/settings/listeners.js';
import { SETTINGS_SCHEMA } from '../../../src/settings/schema.js';
import type { TlsMaterial } from '../../../src/transport/tls/material.js';
import { skipFileIf, withoutOpenssl } from '../../harness/requirements.js';
import { TestAuthority } from '../../runtime/test-authority.js';
import { scenesWith } from './scenes.js';

/* Files as people save them must give the same handshakes. CI also runs this folder on the newer versions of Node.js. */

skipFileIf(withoutOpenssl());

const root = new TestAuthority('root');
const other = new TestAuthority('other');
const issuing = new TestAuthority('issuing', root);
const SERVER = issuing.issue('server', '/CN=server');
const [GOOD, STOLEN] = ['good', 'stolen'].map((name) => issuing.issue(name, `/CN=${name}`));
const GUEST = other.issue('guest', '/CN=guest');
root.revoke();
other.revoke();
issuing.revoke('stolen');
const [ROOT, OTHER, ISSUING] = [root, other, issuing].map((authority) => authority.pair('ca').cert);
const LISTS = [root, other, issuing].map((authority) => String(authority.read('crl.pem')));

const FORMS: Readonly<Record<string, (blocks: string[]) => string | Buffer>> = {
  plain: (blocks) => blocks.join(''),
  'joined without a line end': (blocks) => blocks.map((block) => block.trim()).join(''),
  CRLF: (blocks) => blocks.join('').replaceAll('\n', '\r\n'),
  'a byte order mark before each block': (blocks) => blocks.map((block) => `\ufeff${block}`).join(''),
  'UTF-16': (blocks) => Buffer.from(`\ufeff${blocks.join('').replaceAll('\n', '\r\n')}`, 'utf16le'),
  indented: (blocks) => blocks.join('').replace(/^/gm, ' \t'),
  'text between blocks': (blocks) => blocks.map((block) => `Bag Attributes\n    friendlyName: Größe\n${block}\n`).join(''),
  'text that begins with a zero': (blocks) => blocks.map((block, at) => `${at} s:CN = plant\n${block}`).join(''),
  'on one line': (blocks) => blocks.join('').replaceAll('\n', ' '),
  'another order': (blocks) => [...blocks].reverse().join(''),
};

function save(name: string, content: string | Buffer): string {
  writeFileSync(root.path(name), content);
  return root.path(name);
}

function read(tls: object): TlsMaterial {
  const listeners = listenersOf(SETTINGS_SCHEMA.parse({ mqtt: { tls } }));
  return readMaterial(listeners.find(({ name }) => name === 'mqtt.tls') ?? assert.fail(), null);
}

const scene = scenesWith(SERVER);

for (const [name, form] of Object.entries(FORMS)) {
  scene(`files ${name} let the same clients in`, async (listen) => {
    const both = save('both.pem', form([SERVER.key, SERVER.cert]));
    const verifying = { verify: 'required', ca: save('ca.txt', form([ROOT, OTHER, ISSUING])), crl: save('crl.txt', form(LISTS)) } as const;
    const clientOf = ({ cert, key }: typeof GOOD): object => ({
      ...readClientFiles('bridge', {
        cert: save('c.pem', form([cert])),
        key: save('c.key', form([key])),
        ca: save('c.ca', form([OTHER, ROOT])),
      }),
      servername: 'localhost',
      rejectUnauthorized: true,
    });
    const gate = listen(read({ cert: both, key: both, ...verifying }), { verify: 'required' });
    for (const client of [GOOD, GUEST]) await gate.visit(clientOf(client));
    assert.match(await gate.refuse(clientOf(STOLEN)), /^client-certificate.*revoked/i);
    await listen(read({ cert: both, key: both, chain: verifying.ca })).visit(clientOf(GOOD));
    const full = { cert: save('full.pem', form([SERVER.cert, ISSUING])), key: both };
    if (name === 'another order')
      assert.throws(() => read(full), /mqtt\.tls\.cert = ".*full\.pem": certificate 2 in the file matches the key/);
    else await listen(read(full)).visit(clientOf(GOOD));
  });
}
