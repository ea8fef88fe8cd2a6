import assert from 'node:assert/strict';
import type { CustomResource } from '../../src/resources.js';
import type { Installation } from '../rig/installation.js';
import { eventually } from '../rig/processes.js';

/** Waits until the condition Ready, written as `status reason: message`, matches for the latest spec. */
export function untilReady(mq: Installation, kind: CustomResource['kind'], name: string, expected = /^True/): Promise<void> {
  return eventually(`${kind} ${name} reports ${expected}`, async () => {
    const { status, metadata } = await mq.get(kind, name);
    const ready = status?.conditions?.find(({ type }) => type === 'Ready');
    assert.equal(ready?.observedGeneration, metadata.generation);
    assert.match(`${ready?.status} ${ready?.reason}: ${ready?.message}`, expected);
  });
}
