import assert from 'node:assert/strict';
import { test } from 'node:test';
import { examineSettings } from '../../src/settings/parse.js';
import { addressOf } from '../../src/storage/objects/s3/address.js';

const CA = '/etc/plant/ca.pem';
const pairOf = (table: string): string[] => [`${table}.cert=/etc/plant/own.pem`, `${table}.key=/etc/plant/own.key`];
const source = (fields: object): string[] => [
  'auth.chain=one',
  `auth.sources=${JSON.stringify([{ name: 'one', tls: { ca: CA }, ...fields }])}`,
];
const bridge = (url: string): string[] => [`mqtt.bridges=${JSON.stringify([{ name: 'one', url, ca: CA, topics: [{ filter: 'a' }] }])}`];
const store = (url: string, endpoint = ''): string[] =>
  [`url=${url}`, `endpoint=${endpoint}`, `ca_file=${CA}`].map((one) => `storage.remote.${one}`);
const provider = (issuer: string): string[] =>
  [`issuer=${issuer}`, 'client_id=mq', `ca=${CA}`, 'roles=[{"group":"a","role":"admin"}]'].map((one) => `http.oidc.${one}`);
const LDAP = { type: 'ldap', url: 'ldap://directory.example', user_dn: 'uid=${username}' };
const MONGODB = { type: 'mongodb', url: 'mongodb://db.example', database: 'plant', collection: 'users' };
const SQL = { host: 'db.example', database: 'plant', query: 'SELECT 1' };

function problemsOf(assignments: string[]): string[] {
  return examineSettings({ configPath: null, environment: {}, assignments }).problems.map(({ what }) => what);
}

test('settings: a certificate or CA that would not be used is refused, with the step that puts it to use', () => {
  const ofSource = 'auth.sources.0.tls.ca';
  const rows: [assignments: string[], path: string, step: string][] = [
    [source({ type: 'redis' }), ofSource, 'set tls.enabled = true'],
    [source({ type: 'redis', tls: { ca: CA, enabled: false } }), ofSource, 'set tls.enabled = true'],
    [source({ type: 'mysql', ...SQL }), ofSource, 'set tls.enabled = true'],
    [source({ type: 'postgresql', ...SQL }), ofSource, 'set tls.enabled = true'],
    [source(MONGODB), ofSource, 'set tls.enabled = true'],
    [source(LDAP), ofSource, 'start_tls = true'],
    [source({ ...LDAP, tls: { enabled: true } }), 'auth.sources.0.tls.enabled', 'start_tls = true'],
    [source({ type: 'http', url: 'HTTP://id.example' }), ofSource, 'https://'],
    [source({ type: 'http', url: 'https://id.example', refresh_url: 'http://id.example' }), ofSource, 'https://'],
    [bridge('mqtt://far.example'), 'mqtt.bridges.0.ca', 'mqtts://'],
    [store('s3://bucket', 'http://s3.example'), 'storage.remote.ca_file', 'https://'],
    [store('webhdfs://hdfs.example:9870/mq'), 'storage.remote.ca_file', 'swebhdfs://'],
    [provider('http://localhost:8080'), 'http.oidc.ca', 'https://'],
    ...['kafka.tls', 'amqp.tls', 'http.tls', 'amqp.management.tls'].map((table): [string[], string, string] => [
      pairOf(table),
      `${table}.cert`,
      `set ${table}.enabled = true`,
    ]),
    [[...pairOf('http.tls'), 'http.tls.enabled=false'], 'http.tls.cert', 'set http.tls.enabled = true'],
    [[`mqtt.tls.ca=${CA}`], 'mqtt.tls.ca', 'set verify = "required"'],
    [[`mqtt.listeners=[{"name":"a","kind":"wss","ca":"${CA}"}]`], 'mqtt.listeners.0.ca', 'set verify = "required"'],
    [['mqtt.tls.identity_from=san-dns'], 'mqtt.tls.identity_from', 'set verify = "required"'],
    [[...pairOf('tls'), `tls.ca=${CA}`], 'tls.ca', 'set verify = "required"'],
  ];
  for (const [assignments, path, step] of rows) {
    const problems = problemsOf(assignments);
    assert.equal(problems.length, 1, `${assignments}: ${problems}`);
    assert.ok(problems[0].startsWith(`${path} is set, but`) && problems[0].includes(step), problems[0]);
  }
});

test('settings: certificates are accepted where TLS is used, or where the port is closed', () => {
  for (const assignments of [
    source({ type: 'redis', tls: { ca: CA, enabled: true } }),
    source({ ...LDAP, start_tls: true }),
    source({ ...LDAP, url: 'ldaps://directory.example' }),
    source({ type: 'http', url: 'https://id.example' }),
    bridge('mqtts://far.example'),
    store('s3://bucket'),
    store('s3://bucket', 'https://s3.example'),
    provider('https://id.example'),
    [...pairOf('kafka.tls'), 'kafka.tls.enabled=false'],
    [...pairOf('http.tls'), 'http.enabled=false'],
    [...pairOf('tls'), 'http.tls.enabled=false'],
    [`mqtt.tls.ca=${CA}`, 'mqtt.tls.verify=none'],
    [`mqtt.tls.ca=${CA}`, 'mqtt.tls.verify=optional'],
    [...pairOf('http.tls'), 'http.tls.enabled=true'],
  ])
    assert.deepEqual(problemsOf(assignments), []);
});

test('settings: with a CA for the store, an endpoint from the environment must use TLS too', () => {
  const options = { endpoint: '', region: '', authorities: 'PEM', environment: { AWS_ENDPOINT_URL: 'http://s3.example' } };
  assert.throws(() => addressOf('bucket', options), /does not use TLS/);
});
