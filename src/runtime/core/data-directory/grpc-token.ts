import type { Settings } from '../../../settings/schema.js';
import { withJoinToken } from './join-token.js';
import { keptToken } from './kept-token.js';

/**
 * The token that gRPC calls need. A generated token is this node's own and never becomes `metadata.token`, which all nodes must share.
 * @throws BrokerError RMQ-1005, RMQ-1018.
 */
export function grpcTokenOf(settings: Settings): string {
  return withJoinToken(settings).metadata.token || keptToken(settings.data_path, 'grpc-token');
}
