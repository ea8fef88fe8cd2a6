import { promisify } from 'node:util';
import * as zlib from 'node:zlib';
import { deflateLz4 } from './compression/lz4-writer.js';
import { deflateSnappy } from './compression/snappy-writer.js';
import { CODEC } from './layout.js';

/**
 * Records as the codec keeps them.
 * @param level as Kafka's `compression.gzip.level` and `compression.zstd.level` count it; the others have one. Null: the codec's own.
 */
export function deflateRecords(codec: number, bytes: Uint8Array, level: number | null = null): Uint8Array {
  switch (codec) {
    case CODEC.none:
      return bytes;
    case CODEC.gzip:
      return zlib.gzipSync(bytes, level === null ? {} : { level });
    case CODEC.snappy:
      return deflateSnappy(bytes);
    case CODEC.lz4:
      return deflateLz4(bytes);
    case CODEC.zstd:
      return zlib.zstdCompressSync(bytes, zstdOptionsOf(level));
    default:
      throw new TypeError(`there is no codec ${codec}`);
  }
}

/** Like `deflateRecords`, but gzip and zstd, whose higher levels take a second for a megabyte, run on Node's thread pool. */
export async function deflateRecordsAsync(codec: number, bytes: Uint8Array, level: number | null): Promise<Uint8Array> {
  if (codec === CODEC.gzip) return await promisify(zlib.gzip)(bytes, level === null ? {} : { level });
  if (codec === CODEC.zstd) return await promisify(zlib.zstdCompress)(bytes, zstdOptionsOf(level));
  return deflateRecords(codec, bytes, level);
}

function zstdOptionsOf(level: number | null): zlib.ZstdOptions {
  return level === null ? {} : { params: { [zlib.constants.ZSTD_c_compressionLevel]: level } };
}
