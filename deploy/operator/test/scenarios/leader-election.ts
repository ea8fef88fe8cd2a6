import assert from 'node:assert/strict';
import { Lease } from '../../src/lease.js';
import { admin } from '../rig/control-plane.js';
import { eventually } from '../rig/processes.js';

export async function leaderElection(): Promise<void> {
  const long = (identity: string): Lease => new Lease(admin, 'default', identity, 600);
  const rivals = ['a', 'b', 'c'];
  const results = await Promise.all(rivals.map((identity) => long(identity).tryToHold()));
  assert.equal(results.filter(Boolean).length, 1);
  const successor = long('d');
  assert.equal(await successor.tryToHold(), false);

  const restarted = new Lease(admin, 'default', rivals[results.indexOf(true)], 2);
  await eventually('a restarted holder has its lease again', () => restarted.tryToHold());
  await eventually('the lease, which is not renewed, is taken over', () => successor.tryToHold());
  assert.equal(restarted.isHeld, false);
  assert.equal(await restarted.tryToHold(), false);
}
