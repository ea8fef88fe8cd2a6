/**
 * The setting with which tests start a broker. Users have many shards, and many faults appear only between shards, while a test machine
 * with two cores would default to one. A test that needs fewer says why; `tidy` checks that.
 */
export const THREE_SHARDS = 'runtime.shards=3';

/** A machine that is busy with other tests is no reason to turn clients away. The protection against a lack of memory stays on. */
export const PATIENT_WITH_LAG = 'mqtt.overload.lag_max=60s';

/** With this setting, even a small Kafka topic has partitions on all shards, as in a cluster. A test that uses it says why. */
export const NO_PARTITION_BLOCKS = 'kafka.partition_blocks=false';
