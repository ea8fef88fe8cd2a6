import { BrokerError } from '../../../base/errors.js';
import { firstLine } from '../password-file.js';
import { type Environment, findContext, LOCAL, readContexts } from './contexts.js';

/* Decides which broker a command acts on. Options win over the environment, and the environment wins over the current context. */

export interface TargetFlags {
  /** One of --config, --data-path and --set was given. */
  readonly isLocal: boolean;
  readonly context?: string | undefined;
  readonly server?: string | undefined;
  readonly apiTokenFile?: string | undefined;
  readonly caFile?: string | undefined;
}

export interface RemoteTarget {
  /** The name of the context; null if the server was given by its URL. */
  readonly name: string | null;
  readonly server: string;
  readonly token: string;
  readonly caFile: string | null;
}

const SELECTING_VARIABLES = ['ROBUST_MQ_CONTEXT', 'ROBUST_MQ_URL', 'ROBUST_MQ_CONFIG', 'ROBUST_MQ_SERVER_DATA_PATH'];
const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])$/;

/** @returns null for the broker of this machine. @throws BrokerError RMQ-1001, RMQ-1056. */
export function selectTarget(flags: TargetFlags, environment: Environment): RemoteTarget | null {
  if (flags.isLocal) return null;
  const { apiTokenFile, caFile } = flags;
  const { context = LOCAL, server } = flags.context === undefined && flags.server === undefined ? implicitChoice(environment) : flags;
  if (server !== undefined)
    return {
      name: null,
      server: serverUrl(server),
      token: checkedToken(apiTokenFile === undefined ? (environment.ROBUST_MQ_TOKEN ?? '') : firstLine(apiTokenFile)),
      caFile: caFile ?? (environment.ROBUST_MQ_CA_FILE || null),
    };
  if (context === LOCAL) {
    if (apiTokenFile === undefined && caFile === undefined) return null;
    throw new BrokerError('RMQ-1056', '(--api-token-file and --ca-file need a remote broker)', { cure: 'Pass --server or --context' });
  }
  const stored = findContext(readContexts(environment), context);
  return {
    name: context,
    server: serverUrl(stored.server),
    token: checkedToken(apiTokenFile === undefined ? stored.token : firstLine(apiTokenFile)),
    caFile: caFile ?? stored.caFile,
  };
}

/** The variables that are set and take precedence over the current context. */
export function selectingVariables(environment: Environment): string[] {
  return SELECTING_VARIABLES.filter((name) => environment[name]);
}

function implicitChoice(environment: Environment): Pick<TargetFlags, 'context' | 'server'> {
  const { ROBUST_MQ_CONTEXT: context, ROBUST_MQ_URL: server, ROBUST_MQ_TOKEN: token } = environment;
  const variables = selectingVariables(environment);
  if ((server || (context && context !== LOCAL)) && variables.length > 1)
    throw new BrokerError('RMQ-1056', `(${variables.join(' and ')} each name a broker)`, {
      cure: 'Unset one of them, or pass --context, --server or --data-path',
    });
  if (server) return { server };
  if (variables.length > 0) return { context: context || LOCAL };
  // A script that has lost its URL must not act on whichever context is current, with the rights of another token.
  if (token)
    throw new BrokerError('RMQ-1056', '(ROBUST_MQ_TOKEN is set without ROBUST_MQ_URL)', {
      cure: 'Set both, or pass --server or --context',
    });
  return { context: readContexts(environment).current };
}

/** Accepts only a URL to which a token may be sent. It may have the path of a reverse proxy. @throws BrokerError RMQ-1056. */
export function serverUrl(text: string): string {
  const whole = text.includes('://') ? text : `https://${text}`;
  const url = URL.canParse(whole) ? new URL(whole) : null;
  // The message does not quote the text, which may contain a password.
  if (url === null || !/^https?:$/.test(url.protocol) || url.username + url.password + url.search + url.hash !== '')
    throw new BrokerError('RMQ-1056', '(the server must be an https URL without a user or a query)', {
      cure: 'Write it like https://mq.example.org:58080',
    });
  if (url.protocol === 'http:' && !LOOPBACK.test(url.hostname))
    throw new BrokerError('RMQ-1056', `(the token would be sent to ${url.host} unencrypted)`, {
      cure: 'Use https, or a tunnel from a port of 127.0.0.1',
    });
  return url.origin + url.pathname.replace(/(\/dashboard|\/api\/v1)?\/*$/, '');
}

/** @throws BrokerError RMQ-1056. */
export function checkedToken(text: string): string {
  const token = text.trim();
  if (/^[!-~]{1,4096}$/.test(token)) return token;
  throw new BrokerError(
    'RMQ-1056',
    token === '' ? '(no token was given)' : '(the token is too long, or has spaces or other invalid characters)',
    {
      cure: 'Pass the output of `robust-ctl token create` with --api-token-file or in ROBUST_MQ_TOKEN',
    },
  );
}
