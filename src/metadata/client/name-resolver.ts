import { isIP } from 'node:net';
import { experimental, status } from '@grpc/grpc-js';
import { assert } from '../../base/assert.js';
import { systemCodeOf } from '../../base/errors.js';
import { HOST_LOOKUPS } from '../../base/host-lookups.js';

/* Lets gRPC channels use the thread's shared look-ups. gRPC's own resolver discards a look-up when its channel is closed. */

const SCHEME = 'shared-dns';
/** A channel that cannot connect asks again after each answer, so look-ups need a pause between them. */
const PAUSE_MS = 1000;

/** The target for a gRPC channel to `host:port`. Certificates are still checked against the host's name. */
export function channelTargetOf(address: string): string {
  if (namedHostOf(address) === null) return address;
  experimental.registerResolver(SCHEME, NameResolver);
  return `${SCHEME}:${address}`;
}

/** Keeps a slow look-up out of the deadline of the call that follows. It never rejects, because that call reports the failure. */
export async function lookUpAhead(address: string): Promise<void> {
  const named = namedHostOf(address);
  if (named !== null) await HOST_LOOKUPS.addressesOf(named.host).catch(() => {});
}

interface NamedHost {
  readonly host: string;
  readonly port: number;
}

/** @returns null for an IP address, and for any other form than `name:port`. */
function namedHostOf(address: string): NamedHost | null {
  const match = /^([\w.-]+):(\d+)$/.exec(address);
  return match === null || isIP(match[1]) !== 0 ? null : { host: match[1], port: Number(match[2]) };
}

class NameResolver implements experimental.Resolver {
  readonly #target: NamedHost;
  readonly #listener: experimental.ResolverListener;
  /** The channel waits for an answer. */
  #isWanted = false;
  /** A look-up or the pause after it is running. */
  #isBusy = false;

  static getDefaultAuthority({ path }: experimental.GrpcUri): string {
    return path;
  }

  constructor({ path }: experimental.GrpcUri, listener: experimental.ResolverListener) {
    const target = namedHostOf(path);
    assert(target !== null, 'only channelTargetOf uses this scheme');
    this.#target = target;
    this.#listener = listener;
  }

  updateResolution(): void {
    this.#isWanted = true;
    if (!this.#isBusy) void this.#resolve();
  }

  /** A channel also calls this when it becomes idle, and may use the resolver again later. */
  destroy(): void {
    this.#isWanted = false;
  }

  async #resolve(): Promise<void> {
    const { host, port } = this.#target;
    this.#isBusy = true;
    const endpoints = await HOST_LOOKUPS.addressesOf(host).then(
      (found) =>
        experimental.statusOrFromValue<experimental.Endpoint[]>(found.map(({ address }) => ({ addresses: [{ host: address, port }] }))),
      (error: unknown) =>
        experimental.statusOrFromError<experimental.Endpoint[]>({
          code: status.UNAVAILABLE,
          details: `Name resolution failed for ${host}: ${systemCodeOf(error)}`,
        }),
    );
    if (this.#isWanted) {
      this.#isWanted = !endpoints.ok;
      this.#listener(endpoints, {}, null, '');
    }
    setTimeout(() => {
      this.#isBusy = false;
      if (this.#isWanted) void this.#resolve();
    }, PAUSE_MS).unref();
  }
}
