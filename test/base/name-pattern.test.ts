import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { escapePattern, faultOfNamePattern, NamePattern } from '../../src/base/name-pattern.js';
import { isSeparateTenantName } from '../../src/base/tenant-names.js';
import { tenantOfVhost, vhostOfTenant } from '../../src/base/vhost-names.js';
import { TEST_SEED } from '../seed.js';

const RUNS = { seed: TEST_SEED, numRuns: Number(process.env.PATTERN_RUNS ?? 1500) };

test("name pattern: RabbitMQ's documented patterns and the syntax of PCRE match as they do there", () => {
  const cases: readonly (readonly [pattern: string, matching: readonly string[], others: readonly string[]])[] = [
    ['^(amq\\.gen.*|amq\\.default)$', ['amq.gen-x', 'amq.default'], ['amq.direct', 'xamq.default']],
    ['^(?!amq\\.).*', ['orders', '', 'amqp'], ['amq.topic']],
    ['^((?!secret).)*$', ['public'], ['a.secret.b']],
    ['(?<!\\.dlq)$', ['orders'], ['orders.dlq']],
    ['orders', ['my-orders-eu'], ['order']],
    ['(?i)^Orders[a-c]$', ['ORDERSB', 'ordersa'], ['ordersd']],
    ['(?i)^[^a]$', ['b'], ['a', 'A']],
    ['^{username}-a{2}}$', ['{username}-aa}'], ['{username}-a}']],
    ['\\Aa\\b.\\Bb\\z', [], ['a.b', 'aab']],
    ['\\bq\\b', ['a.q', 'q'], ['aq']],
    ['^[[:alpha:][:digit:]]+[]x][\\w-.]$', ['a1]-', 'Zx.'], ['a-]a', 'a1]+']],
    ['^(?<name>a)(?P<other>b)$', ['ab'], ['a']],
    ['^.$', ['😀'], ['ab', '\n']],
  ];
  for (const [text, matching, others] of cases) {
    const pattern = new NamePattern(text);
    assert.deepEqual(
      [...matching, ...others].filter((name) => pattern.test(name)),
      matching,
      text,
    );
  }
});

test('name pattern: what cannot be matched in linear time, or is too large, is refused with the reason', () => {
  const faults: readonly (readonly [string, RegExp])[] = [
    ['(a)\\1', /back references/],
    ['(?>a)', /atomic groups/],
    ['a(?i)b', /options/],
    ['[', /unmatched/],
    ['*', /nothing before it/],
    ['[[:nope:]]', /not supported/],
    ['(a{100}){100}', /too large/],
    ['((((){9999}){9999}){9999})', /too large/],
    ['((((a{0}){9999}){9999}){9999})', /too large/],
    ['a'.repeat(5000), /longer than/],
  ];
  for (const [text, reason] of faults) assert.match(faultOfNamePattern(text) ?? 'accepted', reason, text.slice(0, 40));
});

test('name pattern: patterns that take a backtracking engine forever are answered', () => {
  for (const text of ['^(a+)+$', '^(a|a?)*(?=(a*)*b)', '(.*){50}x', '^(?:(?!(a+)+b).)*c'])
    assert.equal(new NamePattern(text).test(`${'a'.repeat(254)}!`), false, text);
});

test("name pattern: random patterns with lookarounds agree with JavaScript's engine", async () => {
  const { pattern } = fc.letrec<{ pattern: string }>((tie) => ({
    pattern: fc.oneof(
      { maxDepth: 4 },
      fc.constantFrom('a', 'b', '.', '[^a]', '^', '$', '\\b', '\\B', '\\.', ''),
      fc.array(tie('pattern'), { maxLength: 3 }).map((parts) => parts.join('')),
      fc.tuple(tie('pattern'), tie('pattern')).map(([left, right]) => `(${left}|${right})`),
      fc.tuple(tie('pattern'), fc.constantFrom('*', '+', '?', '{2}', '{0,2}', '*?')).map(([part, count]) => `(?:a?${part})${count}`),
      fc.tuple(fc.constantFrom('?=', '?!', '?<=', '?<!'), tie('pattern')).map(([kind, part]) => `(${kind}${part})`),
    ),
  }));
  const names = fc.array(fc.string({ unit: fc.constantFrom('a', 'b', '.'), maxLength: 5 }), { minLength: 4, maxLength: 4 });
  await fc.assert(
    fc.property(pattern, names, (text, some) => {
      const [ours, theirs] = [new NamePattern(text), new RegExp(text)];
      return some.every((name) => ours.test(name) === theirs.test(name));
    }),
    RUNS,
  );
});

test('name pattern: an escaped text matches only itself', async () => {
  const text = fc.string({ unit: fc.constantFrom(...'a.*+?()[]{}|\\^$-:=!<1, '), maxLength: 8 });
  await fc.assert(
    fc.property(text, text, (one, other) => {
      const pattern = new NamePattern(`^(${escapePattern(one)})$`);
      return pattern.test(one) && pattern.test(other) === (one === other);
    }),
    RUNS,
  );
});

test('vhost names: each vhost has a tenant of its own, and each tenant a vhost', async () => {
  const vhosts = ['/', 'acme', 'my vhost', '/prod', 'a%2Fb', 'default', '%2F', 'a+#$', '100%'];
  assert.deepEqual(vhosts.map(tenantOfVhost), ['default', 'acme', 'my vhost', '%2Fprod', 'a%252Fb', '%2F', '%252F', 'a%2B%23%24', '100%']);
  const name = fc.array(fc.constantFrom('/', '+', '#', '$', '%', '25', '2F', '2B', '23', '24', 'a', 'default'), {
    minLength: 1,
    maxLength: 5,
  });
  await fc.assert(
    fc.property(name, (parts) => {
      const text = parts.join('');
      const isTenantKept = !isSeparateTenantName(text) || tenantOfVhost(vhostOfTenant(text)) === text;
      return isTenantKept && isSeparateTenantName(tenantOfVhost(text)) && vhostOfTenant(tenantOfVhost(text)) === text;
    }),
    RUNS,
  );
});
