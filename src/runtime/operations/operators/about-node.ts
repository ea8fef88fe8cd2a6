import type { NodePage } from '../../../admin/questions/node.js';
import type { SourceTested } from '../../../auth/chain/test-source.js';
import type { ConnectFacts } from '../../../auth/ports.js';
import type { ShardId } from '../../../broker/core/model.js';
import type { BridgeReport } from '../../../connectors/mqtt/bridge.js';
import type { EncryptionStatus } from '../../../metadata/ports.js';
import type { Settings } from '../../../settings/schema.js';
import type { SettingOrigins } from '../../../settings/setting-rows.js';
import type { SourceStatus } from '../../serving/auth/orders.js';

/** What main knows of its node without asking anybody. Every node has it, whatever its roles. */
export interface AboutNode {
  /** In force. */
  readonly settings: Settings;
  /** Null: nobody has said. */
  readonly origins: SettingOrigins | null;
  /** Those that clients can speak here, such as `mqtt`. */
  readonly protocols: readonly string[];
  /** Of all shards that have said how they are. */
  readonly bridges: readonly { readonly shard: ShardId; readonly report: BridgeReport }[];
  /** Authentication sources that are in use, by name. */
  readonly sources: Readonly<Record<string, SourceStatus>>;
  readonly encryption: EncryptionStatus;
  /** Asks one about a user. Null: it is not in use. @throws BrokerError RMQ-1024. */
  testSource(name: string, facts: ConnectFacts): Promise<SourceTested | null>;
  page(): NodePage;
}
