/**
 * The setting with which tests start a broker. Users have many shards, and many faults appear only between shards, while a test machine
 * with two cores would default to one. A test that needs fewer says why; `tidy` checks that.
 */
export const THREE_SHARDS = 'runtime.shards=3';

/** With this setting, even a small Kafka topic has partitions on all shards, as in a cluster. */
export const NO_PARTITION_BLOCKS = 'kafka.partition_blocks=false';
