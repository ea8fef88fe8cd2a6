import type { StreamWish } from './catalogue/resources.js';
import { tierOf, wasEverTiered } from './catalogue/stream-tier.js';
import type { CatalogueReader } from './ports.js';

/*
  The rules for a stream's tier. A node checks them before it proposes a change. The catalogue does not check them when it applies one,
  because they depend on a node's settings, and because all versions must apply a command alike.
*/

/** Why a stream cannot be created or changed like this, or null if it can. @param remoteUrl this node's `storage.remote.url`. */
export function faultOfTier(reader: CatalogueReader, stream: StreamWish, remoteUrl: string): string | null {
  const before = reader.get('stream', { tenant: stream.tenant, name: stream.name });
  if (!wasEverTiered(stream)) return before !== null && wasEverTiered(before) ? 'the topic config robustmq.tier cannot be removed' : null;
  const { mode } = tierOf(stream);
  if (stream.storage === 'memory') return 'a stream in memory cannot be tiered';
  if (stream.settings.isCompacted)
    return mode === 'off'
      ? 'a stream that has been tiered cannot be compacted, because its records may be in the remote store'
      : 'a stream cannot be both compacted and tiered';
  if (mode === 'off' || (before !== null && tierOf(before).mode === mode)) return null;
  if (remoteUrl === '') return 'a tier needs a remote store; set storage.remote.url on every node';
  if (mode === 'direct' && /^s?webhdfs:/i.test(remoteUrl))
    return 'the tier "direct" does not work with HDFS, which does not make a new file durable at once; use "behind"';
  return null;
}
