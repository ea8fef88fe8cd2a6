import { connect } from 'node:net';
import { Client, ResultCodeError } from 'ldapts';
import { sharedLookup } from '../../base/host-lookups.js';
import type { LdapSettings } from '../../settings/auth-source-schema.js';
import type { Connection } from './questions.js';
import { SourceFault, SourceOutage } from './source.js';
import { type SourceTls, serverName, TlsOfSource } from './tls-options.js';

/*
  A directory that answers is there, whatever it says; only two of its words are about itself (RFC 4511 §4.1.9). To a bind as the user most others are a
  refusal: a locked account is 49 in Active Directory, 53 in 389 DS and FreeIPA, 19 after too many tries, and 50 or 48 elsewhere.
*/
const BUSY = 51;
const UNAVAILABLE = 52;
/** operationsError, protocolError, authMethodNotSupported, strongerAuthRequired, confidentialityRequired, other: about how we ask, not about who the client is. */
const ABOUT_US: ReadonlySet<number> = new Set([1, 2, 7, 8, 13, 80]);

/** How connections to a directory are opened. */
export class LdapServer {
  readonly #settings: LdapSettings;
  readonly #tls: TlsOfSource;
  /** Whose certificate is believed. */
  readonly #host: string;

  /** @throws BrokerError RMQ-1001. */
  constructor(settings: LdapSettings) {
    this.#settings = settings;
    this.#host = new URL(settings.url).hostname.replace(/^\[|\]$/g, '');
    this.#tls = new TlsOfSource(settings.tls);
  }

  /** @param dn the account that it is for; empty: none in particular. */
  open(dn: string, password: string): Connection<Client> {
    const { url } = this.#settings;
    const tls = { ...this.#tls.now, ...serverName(this.#host) };
    const transport = url.startsWith('ldaps')
      ? { tlsOptions: { ...tls, lookup: sharedLookup } }
      : { createConnection: (port: unknown) => connect({ host: this.#host || 'localhost', port: Number(port), lookup: sharedLookup }) };
    const client = new Client({ url, strictDN: false, ...transport });
    return {
      ready: this.#logIn(client, tls, dn, password),
      isOpen: () => client.isConnected,
      end: () => void client.unbind().catch(() => {}), // What is broken cannot always say good-bye.
    };
  }

  async #logIn(client: Client, tls: SourceTls, dn: string, password: string): Promise<Client> {
    if (this.#settings.start_tls) await client.startTLS({ ...tls, host: this.#host });
    try {
      if (dn !== '') await client.bind(dn, password);
    } catch (cause) {
      if (cause instanceof ResultCodeError) throw new SourceOutage(`the directory refused bind_dn (${cause.message})`, { cause });
      throw cause;
    }
    return client;
  }
}

/** What the refusal of a bind as the user says; whatever else went wrong is thrown. @throws SourceFault, SourceOutage, or the error. */
export function refusalOf(error: unknown): string {
  const answer = faultOf(error);
  if (!(answer instanceof SourceFault) || !(error instanceof ResultCodeError) || ABOUT_US.has(error.code)) throw answer;
  return `the directory refused the request (${error.message})`;
}

/** An answer of the directory as others know it; anything else as it is. */
export function faultOf(error: unknown): unknown {
  if (!(error instanceof ResultCodeError)) return error;
  const { code, message } = error;
  return code === BUSY || code === UNAVAILABLE ? new SourceOutage(message, { cause: error }) : new SourceFault(message, { cause: error });
}
