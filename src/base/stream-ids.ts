/*
  The id of a stream says where its partitions are, so that the journal can place them without the catalogue:

    1           to 0x1fff_ffff    on the disk, each partition in the next log group
    0x2000_0000 to 0x2fff_ffff    on the disk, each block of eight partitions in the next log group (format 18)
    0x3fff_fffa to 0x3fff_ffff    the broker's own streams, which the catalogue does not have
    0x4000_0000 to 0x7fff_ffff    in memory

  The first two ranges share one counter of the catalogue.
*/
export const BLOCK_STREAMS_FROM = 0x2000_0000;
export const BLOCK_STREAMS_TO = 0x3000_0000;

/**
 * A producer has few requests in flight. If their partitions are on different shards, nearly each batch takes a commit of its own, which
 * costs more than storing the batch. bench/README.md has the figures.
 */
const BLOCK_PARTITIONS = 8;

export function hasBlocks(stream: number): boolean {
  return stream >= BLOCK_STREAMS_FROM && stream < BLOCK_STREAMS_TO;
}

/** The number of consecutive partitions of a stream that share a log group. */
export function blockLengthOf(stream: number): number {
  return hasBlocks(stream) ? BLOCK_PARTITIONS : 1;
}

/** The value that the catalogue's counter had when it gave out this id. */
export function counterOfStream(stream: number): number {
  return hasBlocks(stream) ? stream - BLOCK_STREAMS_FROM : stream;
}
