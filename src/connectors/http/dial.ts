import net from 'node:net';
import tls from 'node:tls';
import { describeError, systemCodeOf } from '../../base/errors.js';
import type { Dial } from '../../storage/objects/ports.js';
import { hasCertificates, type TlsOptions, tlsOptionsFor } from '../options/tls.js';
import { type Reach, Unavailable } from '../ports.js';

/** The codes of a refused certificate, a failed handshake, a server of another protocol, and a header that cannot be sent. */
const SETUP_CODES = /CERT|^ERR_(?:SSL|OSSL|TLS|INVALID)_|^UNABLE_TO_|^INVALID_|^EPROTO$|^HPE_/;

/** Carries an error of `Reach` or of the options through the HTTP client. */
class NotDialled extends Error {}

/** Connects to the address that `reach` allows, and verifies the certificate against the host's name. */
export function dialThrough(reach: Reach, options: TlsOptions, closed: AbortSignal): Dial {
  return async (host, port, isSecure) => {
    try {
      if (!isSecure && hasCertificates(options)) throw new Error('A certificate is given, but the scheme of the URL does not use TLS.');
      const to = { host: await reach.resolve(host, port), port };
      if (closed.aborted) throw new Unavailable('The connection was closed.');
      return (isSecure ? tls.connect({ ...to, ...tlsOptionsFor(host, options) }) : net.connect(to)).setNoDelay();
    } catch (cause) {
      throw new NotDialled(describeError(cause), { cause });
    }
  };
}

/** Tells an outage from a wrong setup, for an error of a client that uses `dialThrough`. */
export function faultOfRequest(error: unknown): unknown {
  const cause = error instanceof Error ? error.cause : undefined;
  if (cause instanceof NotDialled) return cause.cause;
  const Fault = SETUP_CODES.test(systemCodeOf(cause)) ? Error : Unavailable;
  return new Fault(describeError(error));
}
