import { parseXml, XmlElement } from '@rgrove/parse-xml';
import { type HttpResponse, quotable } from '../http-client.js';
import { isObjectName } from '../object-names.js';
import { ObjectError, type ObjectFault, type ObjectPage } from '../ports.js';

/* The XML of S3: error responses and the pages of ListObjectsV2. */

export interface S3Response extends HttpResponse {
  /** The error's code, message and region. Each is empty if the response has none, and none contains a secret. */
  readonly code: string;
  readonly message: string;
  readonly region: string;
}

const FAULT_BY_CODE: ReadonlyMap<string, ObjectFault> = new Map([
  ['NoSuchKey', 'missing'],
  ['NoSuchBucket', 'no-bucket'],
  ['InvalidBucketName', 'no-bucket'],
  ['InvalidRange', 'damaged'],
  ['BadDigest', 'damaged'],
  ['XAmzContentChecksumMismatch', 'damaged'],
  ['ExpiredToken', 'credentials'],
  ['InvalidToken', 'credentials'],
  ['InvalidTokenId', 'credentials'],
  ['TokenRefreshRequired', 'credentials'],
  ['InvalidAccessKeyId', 'credentials'],
  ['InvalidSecurity', 'credentials'],
  ['XAdminUserNotFound', 'credentials'], // Versity's answer to an unknown access key.
  ['SignatureDoesNotMatch', 'credentials'],
  ['AuthorizationHeaderMalformed', 'credentials'],
  ['RequestTimeTooSkewed', 'credentials'],
]);

/** A 404 is not listed: without the code NoSuchKey it may come from a proxy, and says nothing about the object. */
const FAULT_BY_STATUS: ReadonlyMap<number, ObjectFault> = new Map([
  [401, 'credentials'],
  [403, 'denied'],
  [416, 'damaged'],
]);

export function parseResponse(response: HttpResponse, secrets: readonly (string | undefined)[]): S3Response {
  const error = response.status >= 300 ? rootOf(response.text, 'Error') : null;
  const field = (name: string): string => quotable(error === null ? '' : textOf(error, name), secrets);
  const region = field('Region') || quotable(String(response.headers['x-amz-bucket-region'] ?? ''), secrets);
  return { ...response, code: field('Code'), message: field('Message'), region };
}

export function faultOf({ code, status }: S3Response): ObjectFault {
  return FAULT_BY_CODE.get(code) ?? FAULT_BY_STATUS.get(status) ?? 'unavailable';
}

/** @param failure begins the sentence. @param region the one that the request was signed for. */
export function errorOf(response: S3Response, failure: string, region: string): ObjectError {
  const { status, code, message } = response;
  if ([301, 307, 400].includes(status) && response.region !== '' && response.region !== region) {
    return new ObjectError(
      'no-bucket',
      `${failure}: the bucket is in the region ${response.region}, not ${region}. Set storage.remote.region.`,
    );
  }
  if (code === 'PermanentRedirect') {
    return new ObjectError('no-bucket', `${failure}: the bucket is not in the region ${region}. Set storage.remote.region.`);
  }
  const advice =
    code === 'InvalidObjectState' ? ' A lifecycle rule has probably archived the object. Restore it, and remove the rule.' : '';
  const answer = [status, code, message && `(${message})`].filter((part) => part !== '').join(' ');
  return new ObjectError(faultOf(response), `${failure}: the store answered ${answer}.${advice}`);
}

/**
 * Keys that we cannot have written are left out.
 * @returns null unless the text is a complete page, so that a broken answer is never taken for an empty folder.
 */
export function parsePage(text: string, prefix: string, folder: string): ObjectPage | null {
  const root = rootOf(text, 'ListBucketResult');
  if (root === null) return null;
  const objects = childrenOf(root, 'Contents')
    .filter((entry) => textOf(entry, 'Key').startsWith(prefix + folder))
    .map((entry) => ({
      name: textOf(entry, 'Key').slice(prefix.length),
      bytes: Number.parseInt(textOf(entry, 'Size'), 10),
      modifiedMs: Date.parse(textOf(entry, 'LastModified')),
    }))
    .filter(({ name }) => isObjectName(name) && !name.includes('/', folder.length));
  if (objects.some(({ bytes, modifiedMs }) => Number.isNaN(bytes + modifiedMs))) return null;
  if (textOf(root, 'IsTruncated') !== 'true') return { objects, next: null };
  const next = textOf(root, 'NextContinuationToken');
  return next === '' ? null : { objects, next };
}

function rootOf(text: string, name: string): XmlElement | null {
  try {
    const { root } = parseXml(text.trimStart());
    return root?.name === name ? root : null;
  } catch {
    return null; // Proxies answer with HTML or with nothing.
  }
}

function childrenOf(parent: XmlElement, name: string): XmlElement[] {
  return parent.children.filter((child) => child instanceof XmlElement).filter((child) => child.name === name);
}

function textOf(parent: XmlElement, name: string): string {
  return childrenOf(parent, name)[0]?.text ?? '';
}
