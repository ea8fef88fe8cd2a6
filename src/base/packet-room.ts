/** The longest packet or request that the memory of a shard has room for, whatever the settings say. Memory that nobody uses is never taken. */
export const PACKET_BYTES_ROOM: number = 16 * 2 ** 20;
