import * as z from 'zod';
import { type HttpResponse, quotable } from '../http-client.js';
import { ObjectError, type ObjectFault } from '../ports.js';

/* The JSON of WebHDFS. */

export interface FileStatus {
  readonly pathSuffix: string;
  readonly type: string;
  readonly length: number;
  readonly modificationTime: number;
}

export interface DirectoryPage {
  readonly entries: readonly FileStatus[];
  readonly remaining: number;
}

const FILE_STATUS = z.object({ pathSuffix: z.string(), type: z.string(), length: z.number(), modificationTime: z.number() });
const STATUS = z.object({ FileStatus: FILE_STATUS });
const LISTING = z.object({
  DirectoryListing: z.object({
    partialListing: z.object({ FileStatuses: z.object({ FileStatus: z.array(FILE_STATUS) }) }),
    remainingEntries: z.number(),
  }),
});
const BOOLEAN = z.object({ boolean: z.boolean() });
const EXCEPTION = z.object({ RemoteException: z.object({ exception: z.string(), message: z.string().nullish() }) });

/** HDFS answers 403 to every IOException, including safe mode and a full quota, so the status alone says little. */
const FAULT_BY_EXCEPTION: ReadonlyMap<string, ObjectFault> = new Map([
  ['FileNotFoundException', 'missing'],
  ['AccessControlException', 'denied'],
  ['AuthorizationException', 'denied'],
  ['InvalidToken', 'credentials'],
  ['SecurityException', 'credentials'],
]);

export function parseStatus(text: string): FileStatus | null {
  return parse(STATUS, text)?.FileStatus ?? null;
}

export function parseDirectoryPage(text: string): DirectoryPage | null {
  const listing = parse(LISTING, text)?.DirectoryListing;
  return listing === undefined ? null : { entries: listing.partialListing.FileStatuses.FileStatus, remaining: listing.remainingEntries };
}

export function parseBoolean(text: string): boolean | null {
  return parse(BOOLEAN, text)?.boolean ?? null;
}

/** A standby that is shown a token wraps its refusal in a SecurityException. An observer is a standby that refuses only writes. */
export function isFromStandby(response: HttpResponse): boolean {
  return response.status >= 400 && /StandbyException|ObserverRetryOnActiveException/.test(response.text);
}

export function faultOf(response: HttpResponse): ObjectFault {
  if (isFromStandby(response)) return 'unavailable';
  const remote = parse(EXCEPTION, response.text)?.RemoteException;
  if (/^Offset=\d+ out of the range|^Cannot seek after EOF/.test(remote?.message ?? '')) return 'damaged';
  return FAULT_BY_EXCEPTION.get(remote?.exception ?? '') ?? (response.status === 401 ? 'credentials' : 'unavailable');
}

/** @param failure begins the sentence. */
export function errorOf(response: HttpResponse, failure: string, token: string): ObjectError {
  const remote = parse(EXCEPTION, response.text)?.RemoteException;
  const detail = remote === undefined ? '' : ` (${quotable(`${remote.exception}: ${remote.message ?? ''}`, [token])})`;
  const fault = faultOf(response);
  const cure = fault === 'credentials' && token !== '' ? ' Write a new delegation token to storage.remote.token_file.' : '';
  return new ObjectError(fault, `${failure}: HDFS answered ${response.status}${detail}.${cure}`);
}

function parse<Shape>(schema: z.ZodType<Shape>, text: string): Shape | undefined {
  try {
    return schema.safeParse(JSON.parse(text)).data;
  } catch {
    return undefined; // Proxies and the authentication filter answer with HTML.
  }
}
