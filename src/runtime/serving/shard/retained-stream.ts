import type { LogTarget } from '../../../broker/core/model.js';
import type { RetainedStream } from '../../../broker/topics/retained/outgoing-batches.js';
import type { StreamResolver } from '../../../broker/topics/streams/stream-resolver.js';

/** Describes `mqtt.retained` to the broker. Its partitions are listed again only when the streams have changed. */
export function retainedStream(resolver: StreamResolver): RetainedStream {
  let listed: StreamResolver['streams'] | null = null;
  let targets: readonly LogTarget[] = [];
  return {
    resolve: (topic) => resolver.retained(topic),
    targets: () => {
      if (listed !== resolver.streams) {
        targets = resolver.retainedTargets();
        listed = resolver.streams;
      }
      return targets;
    },
  };
}
