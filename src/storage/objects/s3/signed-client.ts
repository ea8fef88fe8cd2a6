import { AwsV4Signer } from 'aws4fetch';
import { HttpClient, type HttpRequest } from '../http-client.js';
import { ObjectError, type ObjectStoreOptions } from '../ports.js';
import type { Credentials } from './credential-sources.js';
import { CredentialCache } from './credentials.js';
import { faultOf, parseResponse, type S3Response } from './responses.js';

/** The signer derives one key for each day and secret. */
const SIGNING_KEYS_MAX = 8;

/** Signs requests with Signature Version 4. Bodies are not hashed (UNSIGNED-PAYLOAD): a signed checksum header covers them. */
export class SignedClient {
  readonly #http: HttpClient;
  readonly #credentials: CredentialCache;
  readonly #region: string;
  readonly #signingKeys = new Map<string, ArrayBuffer>();
  /** The store's clock minus ours, once the store has complained about the difference. */
  #skewMs = 0;

  constructor(options: ObjectStoreOptions, region: string) {
    this.#credentials = new CredentialCache(options, region);
    this.#http = new HttpClient(options.authorities, options.dial, options.proxy);
    this.#region = region;
  }

  /** It repeats a request only to correct the clock, and only once. */
  async send(request: HttpRequest, signal: AbortSignal): Promise<S3Response> {
    const response = await this.#sendOnce(request, signal);
    const storeMs = Date.parse(response.headers.date ?? '');
    if (response.code !== 'RequestTimeTooSkewed' || Number.isNaN(storeMs)) return response;
    this.#skewMs = storeMs - Date.now();
    return this.#sendOnce(request, signal);
  }

  close(): void {
    this.#http.close();
  }

  async #sendOnce(request: HttpRequest, signal: AbortSignal): Promise<S3Response> {
    const credentials = await this.#credentials.get(signal);
    const headers = await this.#sign(request, credentials);
    const answer = await this.#http.send({ ...request, headers }, signal);
    const response = parseResponse(answer, [credentials.secretAccessKey, credentials.sessionToken]);
    if (faultOf(response) === 'credentials') this.#credentials.drop(credentials);
    return response;
  }

  async #sign({ method, url, headers }: HttpRequest, credentials: Credentials): Promise<Record<string, string>> {
    if (this.#signingKeys.size > SIGNING_KEYS_MAX) this.#signingKeys.clear();
    try {
      const signed = await new AwsV4Signer({
        method,
        url: url.href,
        headers,
        accessKeyId: credentials.accessKeyId,
        secretAccessKey: credentials.secretAccessKey,
        sessionToken: credentials.sessionToken ?? '',
        service: 's3',
        region: this.#region,
        cache: this.#signingKeys,
        datetime: new Date(Date.now() + this.#skewMs).toISOString().replace(/[:-]|\.\d{3}/g, ''),
      }).sign();
      return Object.fromEntries(signed.headers);
    } catch {
      // The original error quotes the header's value, which may be a token.
      this.#credentials.drop(credentials);
      throw new ObjectError('credentials', 'The S3 credentials contain characters that cannot be sent in a header.');
    }
  }
}
