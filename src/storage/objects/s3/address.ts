import { isIP } from 'node:net';
import { ObjectError, type ObjectStoreOptions } from '../ports.js';

export interface BucketAddress {
  /** It ends with `/`, and the key follows. */
  readonly base: string;
  /** The base with the bucket in the host name, for a vendor that refuses it in the path. Null if there is no such choice. */
  readonly fallback: string | null;
  readonly region: string;
}

/** With `auto`, AWS gets the bucket in the host name. Others get it in the path, which needs no wildcard in DNS or in a certificate. */
export function addressOf(
  bucket: string,
  options: Pick<ObjectStoreOptions, 'endpoint' | 'region' | 'environment' | 'addressing'> & { readonly authorities?: string },
): BucketAddress {
  const { environment, addressing = 'auto' } = options;
  const region = options.region || environment.AWS_REGION || environment.AWS_DEFAULT_REGION || 'us-east-1';
  if (!/^[\w-]{1,64}$/.test(region)) throw new ObjectError('not-configured', 'The S3 region must be a name such as eu-central-1.');
  const endpoint = options.endpoint || environment.AWS_ENDPOINT_URL_S3 || environment.AWS_ENDPOINT_URL;
  if (!endpoint) {
    const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
    // The wildcard in the certificate of AWS does not match a bucket with dots, and a host name has no underscores.
    const isInPath = addressing === 'auto' ? /[._]/.test(bucket) : addressing === 'path';
    return { base: isInPath ? `https://${host}/${bucket}/` : `https://${bucket}.${host}/`, fallback: null, region };
  }
  const url = URL.canParse(endpoint) ? new URL(endpoint) : null;
  if (url === null || !['http:', 'https:'].includes(url.protocol) || url.username + url.password + url.search + url.hash !== '') {
    throw new ObjectError('not-configured', 'The S3 endpoint must be an http:// or https:// address without a password or a query.');
  }
  if (url.protocol === 'http:' && options.authorities)
    throw new ObjectError('not-configured', 'A CA is given, but the S3 endpoint does not use TLS. Use https://, or remove ca_file.');
  const path = url.pathname.replace(/\/+$/, '');
  const named = `${url.protocol}//${bucket}.${url.host}${path}/`;
  const virtual = isIP(url.hostname) === 0 && URL.canParse(named) ? named : null;
  if (addressing !== 'virtual')
    return { base: `${url.origin}${path}/${bucket}/`, fallback: addressing === 'auto' ? virtual : null, region };
  if (virtual === null)
    throw new ObjectError('not-configured', 'With addressing "virtual", the S3 endpoint must have a host name, not an IP address.');
  return { base: virtual, fallback: null, region };
}
