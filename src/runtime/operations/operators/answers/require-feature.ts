import { BrokerError } from '../../../../base/errors.js';
import type { Feature } from '../../../../base/features.js';
import { hasFeature } from '../../../../metadata/feature-level.js';
import type { AskedNode } from './answerer.js';

/** Refuses what a node of the previous release would ignore or not understand. @throws BrokerError RMQ-1036. */
export function requireFeature({ catalogue }: Pick<AskedNode, 'catalogue'>, feature: Feature, subject: string): void {
  if (!hasFeature(catalogue, feature)) throw new BrokerError('RMQ-1036', `(${subject}: available once all nodes run 0.12)`);
}
