/* The negotiation of the WebSocket extension permessage-deflate (RFC 7692 §7.1). */

export interface DeflateAgreement {
  readonly serverWindowBits: number;
  /** The window that inflates the client's messages. The client may use a smaller one. */
  readonly clientWindowBits: number;
  /** Whether our messages may refer to earlier ones. */
  readonly keepsContext: boolean;
  /** The value of the response's header Sec-WebSocket-Extensions. */
  readonly response: string;
}

/** A window of 4 KiB holds the last 25 JSON readings. One of 32 KiB saves a fifth of the bytes and doubles the memory. */
const WINDOW_BITS = 12;
const WINDOW_BITS_MAX = 15;
/** zlib cannot compress with the smallest window that the RFC allows, which has 8 bits. */
const SERVER_WINDOW_BITS_MIN = 9;
/** The header may have 64 KiB, but no client makes more than a few offers. */
const OFFERS_MAX = 16;
const PARAMETER = /^(\w+)(?:\s*=\s*("?)([89]|1[0-5])\2)?$/;

/** Returns the agreement for the first offer in a header Sec-WebSocket-Extensions that can be accepted, or null. */
export function chooseDeflate(header: string): DeflateAgreement | null {
  for (const offer of header.split(',', OFFERS_MAX)) {
    const [name, ...parameters] = offer.split(';').map((part) => part.trim());
    const agreement = name === 'permessage-deflate' ? acceptOffer(parameters) : null;
    if (agreement !== null) return agreement;
  }
  return null;
}

/** An offer with an unknown, invalid or repeated parameter must be declined. */
function acceptOffer(parameters: readonly string[]): DeflateAgreement | null {
  const seen = new Set<string>();
  const response = ['permessage-deflate'];
  let serverWindowBits = WINDOW_BITS;
  let clientWindowBits = WINDOW_BITS_MAX;
  for (const parameter of parameters) {
    const match = PARAMETER.exec(parameter);
    if (match === null || seen.has(match[1])) return null;
    const name = match[1];
    const bits = match[3] === undefined ? null : Number(match[3]);
    seen.add(name);
    if (name === 'server_max_window_bits' && bits !== null && bits >= SERVER_WINDOW_BITS_MIN) {
      serverWindowBits = Math.min(bits, WINDOW_BITS);
      response.push(`${name}=${serverWindowBits}`);
    } else if (name === 'client_max_window_bits') {
      clientWindowBits = WINDOW_BITS;
      response.push(`${name}=${Math.min(bits ?? WINDOW_BITS, WINDOW_BITS)}`);
    } else if ((name === 'server_no_context_takeover' || name === 'client_no_context_takeover') && bits === null) {
      response.push(name);
    } else {
      return null;
    }
  }
  return { serverWindowBits, clientWindowBits, keepsContext: !seen.has('server_no_context_takeover'), response: response.join('; ') };
}
