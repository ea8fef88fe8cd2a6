import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import * as z from 'zod';
import { VHOST_PUT } from '../../src/admin/questions/amqp-access.js';
import { SCHEMA_BIND } from '../../src/admin/questions/schema-bindings.js';
import { SCHEMA_REGISTER } from '../../src/admin/questions/schemas.js';
import { STREAM_PRODUCE, STREAM_RECORDS } from '../../src/admin/questions/stream-records.js';
import { STREAM_CREATE } from '../../src/admin/questions/streams.js';
import { NodeClient } from '../../src/launcher/ctl/node-client.js';
import type { RunningNode } from '../../src/launcher/ports.js';
import { said } from '../clients/run-ctl.js';
import { sharedBroker } from '../clients/shared-broker.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { askOf } from '../runtime/operations/operators/answers/consumer-rig.js';
import { NO_BROWSER, openDashboard } from './open-page.js';
import { Visitor } from './visitor.js';

const SETTINGS = ['node.id=decoded', 'http.enabled=true'];
const ORDER = '{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"item","type":"string"}]}';
const ORDER_HEX = '8280808080808020063c623e';
const ORDER_JSON = '{"id":9007199254740993,"item":"<b>"}';
const PROTO = 'syntax = "proto3"; message Note { string text = 1; } message Reading { float celsius = 1; }';

type Queried = Pick<RunningNode, 'query'>;
type Reachable = Queried & { readonly dataPath: string };

let shared: BrokerProcess | null = null;
after(() => shared?.dispose());

/** robust-ctl needs the control socket, which only a broker in its own process has. */
async function brokerProcess(): Promise<Reachable> {
  if (shared === null) {
    shared = new BrokerProcess({ settings: ['runtime.shards=3'] });
    await shared.start();
  }
  const { dataPath } = shared;
  return { dataPath, query: (request) => new NodeClient(dataPath).ask(request, z.looseObject({})) };
}

function fromHex(hex: string): { readonly base64: string } {
  return { base64: Buffer.from(hex, 'hex').toString('base64') };
}

/** @returns Confluent's prefix in hex. */
async function register(node: Queried, subject: string, type: string, schema: string): Promise<string> {
  return (await askOf(node, SCHEMA_REGISTER, { subject, type, schema })).id.toString(16).padStart(10, '0');
}

async function fill(node: Queried, name: string, values: readonly string[], tenant = 'default'): Promise<void> {
  await askOf(node, STREAM_CREATE, { name, tenant, partitions: 1 });
  for (const hex of values) await askOf(node, STREAM_PRODUCE, { name, tenant, payload: fromHex(hex) });
}

/** Returns the JSON or the fault of each value, after checking that the API and `stream tail` agree. */
async function decodedIn(node: Reachable, name: string, tenant = 'default'): Promise<(string | undefined)[]> {
  const { items } = await askOf(node, STREAM_RECORDS, { name, tenant });
  const lines = (await said(node, 'stream', 'tail', name, '--tenant', tenant, '-o', 'json')).trim().split('\n');
  return items.map(({ decodedValue: decoded }, at) => {
    assert.equal(JSON.parse(lines[at]).decodedValue?.fault, decoded?.fault);
    if (decoded !== undefined) assert.ok(lines[at].endsWith(`"data":${decoded.json}}}`));
    return decoded && (decoded.json ?? `fault: ${decoded.fault}`);
  });
}

test('records: the API and stream tail decode by prefix and by binding, within the tenant, and keep the stored fields', async () => {
  const node = await brokerProcess();
  const avro = await register(node, 'orders-value', 'avro', ORDER);
  const proto = await register(node, 'readings', 'protobuf', PROTO);
  await fill(node, 'mixed', [`${avro}82`, avro + ORDER_HEX, `${proto}000a026869`, `${proto}02020d0000c07f`, '00000fffff02', '7b7d']);
  const [damaged, ...others] = await decodedIn(node, 'mixed');
  assert.match(damaged ?? '', /^fault: /);
  assert.deepEqual(others, [ORDER_JSON, '{"text":"hi"}', '{"celsius":"NaN"}', undefined, undefined]);
  const tail = (...flags: string[]): Promise<string> => said(node, 'stream', 'tail', 'mixed', '--from', '1', '-n', '1', ...flags);
  assert.ok((await tail()).includes(ORDER_JSON));
  const { decodedValue, ...stored } = JSON.parse(await tail('-o', 'json'));
  assert.deepEqual([decodedValue.subject, stored.value], ['orders-value', fromHex(avro + ORDER_HEX)]);
  assert.deepEqual(JSON.parse(await tail('-o', 'json', '--raw')), stored);

  await fill(node, 'bound', ['0d0000ac41', '']);
  await askOf(node, SCHEMA_BIND, { stream: 'bound', subject: 'readings', message: 'Reading' });
  assert.deepEqual(await decodedIn(node, 'bound'), ['{"celsius":21.5}', '{"celsius":0}']);
  await askOf(node, VHOST_PUT, { name: 'acme' });
  await fill(node, 'mixed', [avro + ORDER_HEX], 'acme');
  assert.deepEqual(await decodedIn(node, 'mixed', 'acme'), [undefined]);
});

test('records: a value that the API truncates is decoded whole, and one above the limit says so', async () => {
  const node = await brokerProcess();
  const text = await register(node, 'orders-key', 'avro', '"string"');
  await fill(node, 'large', [`${text}808020${'61'.repeat(2 ** 18)}`, `${text}808040${'61'.repeat(2 ** 19)}`]);
  assert.deepEqual(await decodedIn(node, 'large'), [`"${'a'.repeat(2 ** 18)}"`, 'fault: it is larger than 512 KiB']);
});

test('dashboard: Avro and Protobuf records are shown as JSON with exact numbers', { skip: NO_BROWSER }, async (context) => {
  const node = await sharedBroker(...SETTINGS);
  const avro = await register(node, 'orders-value', 'avro', ORDER);
  const text = await register(node, 'orders-key', 'avro', '"string"');
  await fill(node, 'orders', [`${avro}82`, `${await register(node, 'readings', 'protobuf', PROTO)}02020d0000ac41`]);
  await askOf(node, STREAM_PRODUCE, { name: 'orders', key: fromHex(`${text}06616e6e`), payload: fromHex(avro + ORDER_HEX) });
  const visitor = new Visitor((await openDashboard(context, node)).page);
  await visitor.open('Streams', 'orders');
  await visitor.page.getByText(ORDER_JSON).click();
  for (const shown of ['"ann"', '"id": 9007199254740993,', 'Subject orders-value', 'Protobuf {"celsius":21.5}', 'Avro, not decoded'])
    await visitor.sees(shown);
  await visitor.checkPage();
});
