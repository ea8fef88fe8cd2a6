import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { LEVEL_KEY } from '../../src/metadata/cluster-records.js';
import { impliedCompatibility, newCompatibility, upgradeCommand } from '../../src/metadata/stored-compatibility.js';
import { Machine, SAMPLES } from './catalogue/samples.js';

/** The catalogue of nodes that register their versions as `Registration` does. */
class Nodes {
  readonly #machine = new Machine();
  readonly reader = this.#machine.catalogue.reader;

  constructor(version: string, count: number, level: number | null) {
    this.#machine.accept(SAMPLES['initialise-cluster']);
    for (let at = 0; at < count; at += 1)
      this.#machine.accept({ ...SAMPLES['register-node'], id: 0, uuid: randomUUID(), name: `n${at}`, version });
    if (level !== null) this.setLevel(level);
  }

  setLevel(level: number): void {
    this.#machine.accept({ kind: 'put-setting', value: { ...LEVEL_KEY, value: String(level) }, expected: null });
  }

  run(version: string): void {
    for (const { id, name, address, roles } of this.reader.list('node', { limit: 10 })) {
      const upgrade = version === '0.11.0' ? upgradeCommand(this.reader) : null;
      this.#machine.accept({ kind: 'change-node', id, name, address, roles, version, state: 'active', expected: null });
      if (upgrade !== null) this.#machine.accept(upgrade);
    }
  }
}

for (const [from, level, expected] of [
  ['0.9.0', 5, '0.9'],
  ['0.10.0', 6, '0.10'],
] as const)
  for (const count of [1, 3])
    test(`stored compatibility: what ${count} nodes of ${from} stored is of ${expected} at every step of the upgrade`, () => {
      const nodes = new Nodes(from, count, count === 1 ? null : level);
      const seen = [impliedCompatibility(nodes.reader)];
      assert.equal(newCompatibility(nodes.reader), count === 1 ? '0.11' : undefined);
      nodes.run('0.11.0');
      seen.push(impliedCompatibility(nodes.reader));
      nodes.setLevel(7);
      seen.push(impliedCompatibility(nodes.reader));
      assert.deepEqual([seen, newCompatibility(nodes.reader), upgradeCommand(nodes.reader)], [Array(3).fill(expected), '0.11', null]);
    });

test('stored compatibility: a cluster that tried 0.11, and then ran on 0.10, keeps the behaviour of 0.10', () => {
  const nodes = new Nodes('0.9.0', 3, 5);
  nodes.run('0.11.0');
  nodes.run('0.10.0');
  nodes.setLevel(6);
  assert.equal(impliedCompatibility(nodes.reader), '0.10');
  nodes.run('0.11.0');
  nodes.setLevel(7);
  assert.equal(impliedCompatibility(nodes.reader), '0.10');
});
