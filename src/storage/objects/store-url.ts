/*
  The URL of a store. This file imports no engine, so that settings can be checked without loading one.

    s3://bucket/prefix
    webhdfs://host:port/path    swebhdfs:// is the same over TLS. Several name nodes are separated by commas: webhdfs://a:9870,b:9870/path
    file:///path
*/

export type StoreLocation =
  /** The prefix is empty or ends with `/`. */
  | { readonly engine: 's3'; readonly bucket: string; readonly prefix: string }
  /** Name nodes are origins such as `http://host:9870`. The path begins and ends with `/`. */
  | { readonly engine: 'webhdfs'; readonly nameNodes: readonly string[]; readonly path: string }
  | { readonly engine: 'file'; readonly path: string };

const FORMS = 's3://bucket/prefix, webhdfs://host:port/path, swebhdfs://host:port/path or file:///path';
const BUCKET = /^[a-z0-9][a-z0-9._-]{1,61}[a-z0-9]$/;
const HOST_AND_PORT = /^(?:[\w.-]+|\[[0-9a-fA-F:]+\]):\d{1,5}$/;
/** These characters need no escaping in a URL, a signature or XML, so every vendor treats them alike. */
const REMOTE_SEGMENT = /^[\w.=-]+$/;
/** S3 allows keys of 1,024 bytes, and the names of objects need room too. */
const URL_LENGTH_MAX = 800;

/** @returns what is wrong with the URL, or null. The text does not repeat the URL, which may contain a password by mistake. */
export function faultOfStoreUrl(url: string): string | null {
  const location = parseStoreUrl(url);
  return typeof location === 'string' ? location : null;
}

/** @returns the location, or what is wrong with the URL. */
export function parseStoreUrl(url: string): StoreLocation | string {
  if (url.length > URL_LENGTH_MAX) return `the URL is longer than ${URL_LENGTH_MAX} characters`;
  const match = /^(s3|s?webhdfs|file):\/\/([^/]*)(.*)$/.exec(url);
  if (match === null) return `the URL must have the form ${FORMS}`;
  const [, scheme, authority, path] = match;
  if (authority.includes('@')) return 'the URL must not contain a user name or a password';
  if (/[?#]/.test(url)) return 'the URL must not have a query or a fragment';
  const segments = path.split('/').filter((segment) => segment !== '');
  if (segments.includes('.') || segments.includes('..')) return 'the path must not contain "." or ".." as a folder';
  if (scheme === 'file') return parseFolder(authority, segments);

  if (!segments.every((segment) => REMOTE_SEGMENT.test(segment))) return 'the path may contain only letters, digits and . _ - = /';
  const prefix = segments.map((segment) => `${segment}/`).join('');
  if (scheme === 's3') {
    if (!BUCKET.test(authority)) return 'the name of a bucket has 3 to 63 lower-case letters, digits, dots, hyphens and underscores';
    return { engine: 's3', bucket: authority, prefix };
  }
  const hosts = authority.split(',');
  const nameNodes = hosts.map((host) => `${scheme === 'swebhdfs' ? 'https' : 'http'}://${host}`);
  if (!hosts.every((host, at) => HOST_AND_PORT.test(host) && URL.canParse(nameNodes[at])))
    return 'each name node must be given as host:port';
  if (prefix === '') return 'the URL must name a folder below the root of HDFS';
  return { engine: 'webhdfs', nameNodes, path: `/${prefix}` };
}

function parseFolder(authority: string, segments: readonly string[]): StoreLocation | string {
  if (authority !== '') return 'a folder is given as file:///path, with three slashes and an absolute path';
  if (segments.length === 0) return 'the URL must name a folder below the root of the file system';
  try {
    const path = decodeURIComponent(`/${segments.join('/')}`);
    return path.includes('\0') ? 'the path must not contain a zero byte' : { engine: 'file', path };
  } catch {
    return 'a percent sign in the path must be written as %25';
  }
}
