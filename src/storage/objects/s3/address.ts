import { ObjectError, type ObjectStoreOptions } from '../ports.js';

export interface BucketAddress {
  /** It ends with `/`, and the key follows. */
  readonly base: string;
  readonly region: string;
}

/** AWS gets the bucket in the host name. Other vendors get it in the path, which needs no wildcard in DNS or in a certificate. */
export function addressOf(bucket: string, options: Pick<ObjectStoreOptions, 'endpoint' | 'region' | 'environment'>): BucketAddress {
  const { environment } = options;
  const region = options.region || environment.AWS_REGION || environment.AWS_DEFAULT_REGION || 'us-east-1';
  if (!/^[\w-]{1,64}$/.test(region)) throw new ObjectError('not-configured', 'The S3 region must be a name such as eu-central-1.');
  const endpoint = options.endpoint || environment.AWS_ENDPOINT_URL_S3 || environment.AWS_ENDPOINT_URL;
  if (!endpoint) {
    const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
    // The wildcard in the certificate of AWS does not match a bucket with dots.
    return { base: bucket.includes('.') ? `https://${host}/${bucket}/` : `https://${bucket}.${host}/`, region };
  }
  const url = URL.canParse(endpoint) ? new URL(endpoint) : null;
  if (url === null || !['http:', 'https:'].includes(url.protocol) || url.username + url.password + url.search + url.hash !== '') {
    throw new ObjectError('not-configured', 'The S3 endpoint must be an http:// or https:// address without a password or a query.');
  }
  return { base: `${url.origin}${url.pathname.replace(/\/+$/, '')}/${bucket}/`, region };
}
