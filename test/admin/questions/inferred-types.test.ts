import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openApi } from '../../../src/admin/http/openapi.js';
import { routesOf } from '../../../src/admin/http/question-routes.js';
import { TOPIC_LIST } from '../../../src/admin/questions/mqtt-topics.js';

test('questions: a response keeps the fields of a newer server, but its type has only the declared ones', () => {
  const sent = { items: [{ tenant: 'default', topic: 'a', lastAtMs: 1, colour: 'red' }], next: null, silent: [], later: true };
  const page = TOPIC_LIST.answers.parse(sent);
  // @ts-expect-error: The schema does not declare this field.
  assert.equal(page.items[0].colour, 'red');
  assert.deepEqual(page, sent);
});

test('questions: the OpenAPI document describes the fields of a page and of its rows', () => {
  const { paths } = JSON.parse(JSON.stringify(openApi(routesOf([TOPIC_LIST]), '1')));
  const { items, next, silent } = paths['/api/v1/mqtt/topics'].get.responses[200].content['application/json'].schema.properties;
  assert.match(items.items.properties.lastAtMs.description, /milliseconds since the epoch/);
  assert.match(next.description, /null on the last page/);
  assert.match(silent.description, /did not answer/);
});
