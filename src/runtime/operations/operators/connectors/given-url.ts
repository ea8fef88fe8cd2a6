import { formatConnectorUrl, isOwnUrl, parseConnectorUrl, serverOf } from '../../../../base/connector-url.js';
import { invalid } from './ground.js';

/* Takes the secrets out of a URL that an operator gives. No message repeats the URL. */

export interface GivenUrl {
  /** What may be stored in the definition, and shown. */
  readonly shown: string;
  /** Under the keys `password` and `url`. */
  readonly secrets: Readonly<Record<string, string>>;
}

const SECRET_PARAMETER = /token|key|secret|pass|pwd|sig|credential|properties|^(?:p|auth|code)$/i;
/** Webhooks often have their token in the path: a long word, or a UUID. */
const TOKEN_IN_PATH = /[A-Za-z0-9]{20}|(?=[\w-]*\d)[\w-]{16}/;

const URL_FORM =
  'scheme://user:password@host:port/path with one host (PostgreSQL, MySQL and MongoDB take several); percent-encode @ / ? # and % in the password, and @ after the host';

/** @param isSecret whether the whole URL is a secret; undefined: if it seems to contain a token. @throws BrokerError RMQ-1047. */
export function readUrl(given: string, isSecret: boolean | undefined): GivenUrl {
  const text = given.trim();
  if (isOwnUrl(text)) return { shown: text, secrets: {} };
  const server = serverOf(text);
  const url = parseConnectorUrl(text);
  if (url === null || server === null || /\p{Cc}/u.test(text)) throw invalid(`the URL must have the form ${URL_FORM}`);
  const isWhole = isSecret ?? seemsToHaveToken(url);
  const password = url.password === '' ? {} : { password: decoded(url.password) };
  url.password = '';
  const href = formatConnectorUrl(url);
  return isWhole ? { shown: server, secrets: { ...password, url: href } } : { shown: href, secrets: password };
}

export function schemeOf(url: string): string {
  return url.split(':', 1)[0];
}

function seemsToHaveToken({ protocol, username, password, pathname, search, searchParams }: URL): boolean {
  if (protocol !== 'http:' && protocol !== 'https:') return [...searchParams.keys()].some((name) => SECRET_PARAMETER.test(name));
  return search !== '' || TOKEN_IN_PATH.test(pathname) || (username !== '' && password === '');
}

function decoded(password: string): string {
  try {
    return decodeURIComponent(password);
  } catch {
    throw invalid('the password in the URL has a % that is not percent-encoding; write it as %25');
  }
}
