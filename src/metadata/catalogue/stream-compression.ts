import type { StreamWish } from './resources.js';

/* The compression of a stream is Kafka's `compression.type` in its `topicConfigs`, so operators and Kafka clients change the same value. */

const TYPE = 'compression.type';
const USUAL = 'producer';

type Configured = Pick<StreamWish, 'topicConfigs'>;

export function compressionOf({ topicConfigs }: Configured): string {
  return topicConfigs.find(({ name }) => name === TYPE)?.value ?? USUAL;
}

/** @param type undefined leaves it as it is. */
export function withCompression<S extends Configured>(stream: S, type: string | undefined): S {
  if (type === undefined || type === compressionOf(stream)) return stream;
  const others = stream.topicConfigs.filter(({ name }) => name !== TYPE);
  return { ...stream, topicConfigs: type === USUAL ? others : [...others, { name: TYPE, value: type }] };
}
