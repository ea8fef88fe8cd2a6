import type { Logger } from '../../base/logger.js';
import type { Settings } from '../../settings/schema.js';
import { allowCodeCaches } from '../core/threads/code-caches.js';
import { dropEarly } from '../core/threads/early-threads.js';
import { MetadataOnlyNode } from './metadata-only-node.js';
import { type RunningNode, startNode } from './node.js';

/** Starts what the roles of this node ask for. @throws BrokerError, and leaves nothing open. */
export async function startByRoles(settings: Settings, log: Logger): Promise<RunningNode | MetadataOnlyNode> {
  try {
    const hasShards = settings.roles.some((role) => role !== 'meta');
    const node = await (hasShards ? startNode(settings, log) : MetadataOnlyNode.start(settings, log));
    allowCodeCaches();
    return node;
  } finally {
    dropEarly();
  }
}
