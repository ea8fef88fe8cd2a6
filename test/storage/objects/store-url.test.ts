import assert from 'node:assert/strict';
import { test } from 'node:test';
import { faultOfStoreUrl, parseStoreUrl } from '../../../src/storage/objects/store-url.js';
import { failsWith, openStore } from './store-calls.js';

test('store URL: each form gives its location', () => {
  assert.deepEqual(parseStoreUrl('s3://bucket'), { engine: 's3', bucket: 'bucket', prefix: '' });
  assert.deepEqual(parseStoreUrl('s3://my.bucket/a//B/'), { engine: 's3', bucket: 'my.bucket', prefix: 'a/B/' });
  assert.deepEqual(parseStoreUrl('webhdfs://a:9870/x'), { engine: 'webhdfs', nameNodes: ['http://a:9870'], path: '/x/' });
  const nameNodes = ['https://a:1', 'https://[::1]:2'];
  assert.deepEqual(parseStoreUrl('swebhdfs://a:1,[::1]:2/x/y'), { engine: 'webhdfs', nameNodes, path: '/x/y/' });
  assert.deepEqual(parseStoreUrl('file:///my%20share/x/'), { engine: 'file', path: '/my share/x' });
  assert.equal(faultOfStoreUrl('s3://bucket/prefix'), null);
  assert.equal(faultOfStoreUrl('s3://my_bucket'), null);
});

test('store URL: a wrong one is explained without being repeated', async (t) => {
  const faults: Readonly<Record<string, RegExp>> = {
    '': /must have the form/,
    'hdfs://a:1/x': /must have the form/,
    's3://key:hunter2@bucket/x': /must not contain a user name/,
    's3://key:hunter2/more@bucket/x': /may contain only/,
    's3://bucket/x?secret=hunter2': /query/,
    's3://Bucket': /name of a bucket/,
    's3://bucket/../other': /"\.\."/,
    [`s3://bucket/${'x'.repeat(800)}`]: /longer than/,
    'webhdfs://host/x': /host:port/,
    'webhdfs://host:99999/x': /host:port/,
    'webhdfs://host:1/': /below the root/,
    'file://relative/x': /three slashes/,
    'file:///': /below the root/,
    'file:///100%': /%25/,
  };
  for (const [url, fault] of Object.entries(faults)) {
    assert.match(faultOfStoreUrl(url) ?? '', fault, url);
    assert.doesNotMatch((await failsWith(openStore(t, { url }), 'not-configured', fault)).message, /hunter2/);
  }
});
