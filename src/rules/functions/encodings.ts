import { createHash } from 'node:crypto';
import { deflateRawSync, deflateSync, gunzipSync, gzipSync, inflateRawSync, inflateSync } from 'node:zlib';
import { BadValue } from '../../base/values.js';
import { COST } from '../values/budget.js';
import { decodeJson, encodeJson, isTextual, mismatch, textOrBytes } from '../values/conversions.js';
import { ANY, BYTES, type FunctionTable, optional, type Signature, TEXT, takes } from './signature.js';

/** Deflate's slowest inputs take this much for each byte. */
const COMPRESSION_COST = 32;
const PREFIX = optional(TEXT, '');

export const ENCODING_FUNCTIONS: FunctionTable = {
  md5: hash('md5'),
  sha: hash('sha1'),
  sha256: hash('sha256'),

  gzip: compression(gzipSync),
  zip: compression(deflateRawSync),
  zip_compress: compression(deflateSync),
  gunzip: decompression(gunzipSync),
  unzip: decompression(inflateRawSync),
  zip_uncompress: decompression(inflateSync),

  json_encode: takes([ANY], ([value], budget) => encodeJson(value, budget)),
  json_decode: takes([ANY], ([json], budget) => (isTextual(json) ? decodeJson(json, budget) : mismatch('a string', json))),
  base64_encode: takes([BYTES], ([bytes]) => bytes.toString('base64')),
  base64_decode: takes([TEXT], ([text], budget) => {
    budget.spend(text.length * COST.character);
    // Node skips what it cannot decode, so the text is checked first.
    const digits = text.replace(/\s+/g, '').replace(/==?$/, '');
    return /[^\w+/-]/.test(digits) || digits.length % 4 === 1 ? mismatch('base64', text) : textOrBytes(Buffer.from(digits, 'base64'));
  }),
  bin2hexstr: takes([BYTES, PREFIX], ([bytes, prefix]) => prefix + bytes.toString('hex').toUpperCase()),
  sqlserver_bin2hexstr: takes([BYTES], ([bytes]) => `0x${bytes.toString('hex').toUpperCase()}`),
  hexstr2bin: takes([TEXT, PREFIX], ([text, prefix]) => {
    const digits = text.startsWith(prefix) ? text.slice(prefix.length) : text;
    return /[^\da-f]/i.test(digits) || digits.length % 2 === 1 ? mismatch('pairs of hexadecimal digits', text) : Buffer.from(digits, 'hex');
  }),
};

function hash(algorithm: string): Signature {
  return takes([BYTES], ([bytes], budget) => {
    budget.spend(COST.conversion);
    return createHash(algorithm).update(bytes).digest('hex');
  });
}

/** Results are copied, because zlib returns a slice of a larger buffer that a row would keep alive. */
function compression(compress: typeof gzipSync): Signature {
  return takes([BYTES], ([bytes], budget) => {
    budget.spend(2 * COST.setup + bytes.length * COMPRESSION_COST);
    return Buffer.from(compress(bytes));
  });
}

function decompression(decompress: typeof gunzipSync): Signature {
  return takes([BYTES], ([bytes], budget) => {
    budget.spend(COST.setup + bytes.length * COST.character);
    const maxOutputLength = (budget.left >> 1) + 1;
    try {
      return textOrBytes(Buffer.from(decompress(bytes, { maxOutputLength })));
    } catch (error) {
      if (error instanceof RangeError) throw new BadValue(`the data inflates to more than ${maxOutputLength} bytes`);
      throw new BadValue(`the data cannot be decompressed: ${(error as Error).message}`, { cause: error });
    }
  });
}
