/** The longest packet or request that the memory of a shard has room for, whatever the settings say. Memory that nobody uses is never taken. */
export const PACKET_BYTES_ROOM: number = 16 * 2 ** 20;

/** The longest frame that the transport of a shard can read: Kafka's largest request of 100 MiB, and its length prefix. */
export const FRAME_BYTES_ROOM: number = 100 * 2 ** 20 + 4;
