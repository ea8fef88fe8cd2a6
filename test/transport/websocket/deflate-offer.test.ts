import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chooseDeflate } from '../../../src/transport/websocket/deflate-offer.js';

const NAME = 'permessage-deflate';

test('deflate offers: the response and the windows follow the first offer that can be accepted', () => {
  const cases: readonly (readonly [offer: string, response: string, server: number, client: number, keepsContext: boolean])[] = [
    [NAME, NAME, 12, 15, true],
    [`${NAME}; client_max_window_bits`, `${NAME}; client_max_window_bits=12`, 12, 12, true],
    [`${NAME};client_max_window_bits="8"`, `${NAME}; client_max_window_bits=8`, 12, 12, true],
    [`${NAME}; server_max_window_bits=15`, `${NAME}; server_max_window_bits=12`, 12, 15, true],
    [`${NAME}; server_no_context_takeover`, `${NAME}; server_no_context_takeover`, 12, 15, false],
    [`x-other, ${NAME}; server_max_window_bits=8, ${NAME}; server_max_window_bits=9`, `${NAME}; server_max_window_bits=9`, 9, 15, true],
  ];
  for (const [offer, response, serverWindowBits, clientWindowBits, keepsContext] of cases) {
    assert.deepEqual(chooseDeflate(offer), { serverWindowBits, clientWindowBits, keepsContext, response }, offer);
  }
});

test('deflate offers: an unknown, invalid or repeated parameter declines the offer', () => {
  assert.equal(chooseDeflate(''), null);
  for (const parameters of [
    '',
    'level=9',
    'server_max_window_bits',
    'client_max_window_bits=16',
    'client_max_window_bits=010',
    'client_max_window_bits="10',
    'server_no_context_takeover=10',
    'client_no_context_takeover; client_no_context_takeover',
  ]) {
    assert.equal(chooseDeflate(`${NAME}; ${parameters}`), null, parameters);
  }
});
