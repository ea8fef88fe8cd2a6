/*
  Errors of the world (a port in use, a bad setting, a full disk): each has a code, a cause and a cure.

  One line reads: RMQ-1003 cannot listen on 127.0.0.1:1883 (mqtt tcp): in use by pid 812. Stop it, or set mqtt.tcp.port.
                  code     title         detail                                            cure

  Our own bugs are `assert`, the peer's faults are `ProtocolViolation`; neither has a code. Codes are never reused.
  `docs/errors.md` is made from this table by `npm run docs`.
*/

export interface ErrorEntry {
  /** What did not work, in words that the detail continues. */
  readonly title: string;
  /** What is usually behind it, in sentences: for the page of errors alone. */
  readonly cause: string;
  /** What to do about it, unless the place that throws knows better. */
  readonly cure: string;
}

export const ERROR_TABLE = {
  'RMQ-1001': {
    title: 'cannot read settings',
    cause: 'The path is wrong, or the user that runs the program has no permission to read the file.',
    cure: 'Check the path and the permissions of the file',
  },
  'RMQ-1002': {
    title: 'settings are not valid',
    cause:
      'A name is misspelled, a value has the wrong type, lacks a unit or is out of range, or two values contradict each other. The message lists every problem with its location: file and line, environment variable, or argument.',
    cure: 'Correct the settings; `robust-server settings NAME` explains a setting, and `robust-server check FILE` checks a file without starting anything',
  },
  'RMQ-1003': {
    title: 'cannot listen',
    cause:
      'Another process uses the port, the address does not belong to this machine, or the port is below 1024 and the process lacks the privilege.',
    cure: 'Stop the process that uses the port, or set another port (0 picks a free one)',
  },
  'RMQ-1004': {
    title: 'data directory is in use',
    cause: 'Another broker is running with the same data_path. The message includes its pid.',
    cure: 'Stop the other broker with `robust-server stop`, or set another data_path',
  },
  'RMQ-1005': {
    title: 'data directory cannot be used',
    cause: 'The broker has no write permission for the directory, the disk is full, or the path is a file instead of a directory.',
    cure: 'Grant write permission for the directory, or set another data_path',
  },
  'RMQ-1006': {
    title: 'this platform is not supported',
    cause:
      'Node.js is older than 26.1, or the system is not Linux on x64 or arm64. Other systems run only the remote commands of robust-ctl.',
    cure: 'Use Linux on x64 or arm64 with Node.js 26.1 or later',
  },
  'RMQ-1007': {
    title: 'build failed',
    cause: "Dependencies are not installed, or a source file does not compile. The compiler's output is printed above the message.",
    cure: 'Run `npm ci` and `npm run build`, and read its output',
  },
  'RMQ-1008': {
    title: 'native transport is not available',
    cause: 'runtime.transport is "native", but the addon was not built: there is no C++23 compiler, or the headers of Node.js are missing.',
    cure: 'Install a C++23 compiler and run `npm run build`, or set runtime.transport = "auto"',
  },
  'RMQ-1009': {
    title: 'server is not running',
    cause: 'No broker is running with this data_path.',
    cure: 'Start it with `robust-server start`, or pass the data_path of the running broker',
  },
  'RMQ-1010': {
    title: 'server did not start',
    cause: 'The process exited, or was not ready and did no work for 30 s.',
    cure: 'Read data_path/server.log, or start it with --foreground',
  },
  'RMQ-1011': {
    title: 'server did not stop in time',
    cause: 'A shutdown takes at most 30 s, so the disk or the process is hanging.',
    cure: 'Check the log, then kill the process with `kill -9`; acknowledged messages are safe in streams with flush = "commit"',
  },
  'RMQ-1012': {
    title: 'listening beyond this machine needs authentication',
    cause: 'The host of a listener is not a loopback address, and anonymous clients would be allowed.',
    cure: 'Use a loopback address, or refuse anonymous clients with auth.anonymous = false; security.profile = "open" allows them from everywhere',
  },
  'RMQ-1013': {
    title: 'shard failed',
    cause: 'A bug in the broker crashed one of its threads. The other shards keep running, and this one is restarted.',
    cure: 'Please report this as a bug, with the preceding log lines',
  },
  'RMQ-1014': {
    title: 'server cannot continue',
    cause: 'A bug in the broker, or shards that keep crashing.',
    cure: 'Please report this as a bug, with the preceding log lines; acknowledged messages are safe in streams with flush = "commit"',
  },
  'RMQ-1015': {
    title: 'control socket failed',
    cause: 'data_path is too long for a Unix socket (107 bytes), its file system does not support sockets, or the server is hanging.',
    cure: 'Use a short, writable data_path on a local disk',
  },
  'RMQ-1016': {
    title: 'no file descriptors are left',
    cause:
      'The broker needs more open files than runtime.descriptors_reserved leaves it. New connections wait until some are free; the WebSocket engine uws refuses them meanwhile.',
    cure: 'Raise the limit of open files (`ulimit -n`, systemd LimitNOFILE), or runtime.descriptors_reserved',
  },
  'RMQ-1017': {
    title: 'WebSocket engine is not available',
    cause:
      'The engine "native", which compression requires, needs the native transport, and native TLS for wss. The engine "uws" needs the package uWebSockets.js, which you install yourself.',
    cure: 'Set engine = "auto" for the listener, as in mqtt.ws.engine, and compression = false, or install uWebSockets.js as docs/websocket.md describes',
  },
  'RMQ-1018': {
    title: 'journal cannot be opened',
    cause: 'A journal file is damaged, was written by an incompatible version, is in use by another process, or its disk reports an error.',
    cure: 'Run `robust-ctl journal verify` to check the files, or restore data_path from a backup',
  },
  'RMQ-1019': {
    title: 'disk of the journal is full',
    cause:
      'Less than journal.free_space_min is free, or the disk refused a write. QoS 1 and 2 publishes are refused (MQTT 5: 0x97); reads continue. If no space is left at all, persistent subscriptions are refused too, and the broker cannot start.',
    cure: 'Free some space or lower retention; publishes are accepted again as soon as there is space',
  },
  'RMQ-1020': {
    title: 'disk of the journal failed',
    cause:
      'A write or flush failed, or took longer than journal.flush_deadline. It is unknown what reached the disk, so the broker stops acknowledging messages and exits.',
    cure: 'Check the kernel log and the disk, then restart the broker',
  },
  'RMQ-1021': {
    title: 'journal is corrupt',
    cause: 'A file or an entry does not match its checksum. It is quarantined, not deleted, and its records are unavailable.',
    cure: 'Run `robust-ctl journal verify` to see what is missing, and check the disk',
  },
  'RMQ-1022': {
    title: 'invalid stream settings',
    cause:
      'The change would reduce the number of partitions or change the storage type, a filter or the key is invalid, or the name is taken.',
    cure: 'Correct the request; `robust-ctl stream list` shows the existing streams',
  },
  'RMQ-1023': {
    title: 'not found',
    cause: 'No stream, session, rule or other object with this name exists.',
    cure: 'Check the name and the tenant; commands such as `robust-ctl stream list` show what exists',
  },
  'RMQ-1024': {
    title: 'shards did not answer',
    cause:
      'A shard is being restarted or was busy for more than 5 s, or the server is still starting. The data of that shard is missing from the response.',
    cure: 'Try again in a few seconds; `robust-server status -o json` shows the state of each shard',
  },
  'RMQ-1025': {
    title: 'not confirmed',
    cause: 'A command that deletes something was not confirmed with y, or was run without a terminal.',
    cure: 'Answer y, or pass --yes',
  },
  'RMQ-1026': {
    title: 'output cannot be written',
    cause: 'The user has no permission to write the file, or the disk is full.',
    cure: 'Choose another file, or free some space',
  },
  'RMQ-1027': {
    title: 'metadata service failed',
    cause:
      'The metadata thread crashed, its files are damaged, or the disk of data_path/metadata reported an error. A failed flush is never retried, so the node exits.',
    cure: 'Check the kernel log and the disk, then restart the node; if its files are damaged, rejoin the cluster with an empty data_path',
  },
  'RMQ-1028': {
    title: 'the cluster refuses this node',
    cause:
      'The node was removed, belongs to another cluster, runs a version that is too old for it, has the id of a node with a different data directory, or has a copy of the data directory of a running node. A node with an empty data_path is a new node.',
    cure: 'Keep a copy of its data_path if it was a separate broker; then join with an empty one: `robust-ctl cluster join <address> --token <token>`',
  },
  'RMQ-1029': {
    title: 'metadata service is not available',
    cause: 'There is no leader, or it did not answer in time. Without a majority of the voters metadata cannot be changed.',
    cure: 'Try again in a few seconds; if that does not help, half of the voters or more are down: `robust-ctl cluster members` on a running node shows them',
  },
  'RMQ-1030': {
    title: 'revision conflict',
    cause: 'The object was changed after it was read, so it no longer has the expected revision.',
    cure: 'Read the object again, and retry with its new revision',
  },
  'RMQ-1031': {
    title: 'the change is refused',
    cause: 'The change is invalid or exceeds a limit, the name is taken, or something else depends on the object.',
    cure: 'Correct the request and try again',
  },
  'RMQ-1032': {
    title: 'not authenticated',
    cause:
      "A gRPC call lacked the token or a client certificate of the cluster's CA, or an HTTP request other than for health and metrics had no token.",
    cure: 'For gRPC, send "authorization: Bearer TOKEN" with the token of the cluster, or without one that in data_path/secrets/grpc-token, and with grpc.tls also a client certificate; for HTTP, an API token, http.token or the token in data_path/secrets/http-token',
  },
  'RMQ-1033': {
    title: 'limit exceeded',
    cause: 'A queue is full, or the request is too large. Nothing was changed.',
    cure: 'Send smaller requests, or wait for responses before sending more',
  },
  'RMQ-1034': {
    title: 'membership change refused',
    cause:
      'The only voter and the last journal node cannot leave. A change that would give up the only copy of messages needs --discard-messages. A node with streams or users of its own cannot join another cluster, nor can one whose version is too old for it.',
    cure: 'Check the nodes with `robust-ctl cluster members`',
  },
  'RMQ-1035': {
    title: 'metadata is missing',
    cause: 'data_path/journal has records, but data_path/metadata, which defines their streams, is empty. Nothing was changed.',
    cure: 'Restore data_path/metadata from a backup, or move data_path/journal away and start with an empty journal',
  },
  'RMQ-1036': {
    title: 'the request is not valid',
    cause: 'A request has an unknown or missing field, or a field with an invalid value. Nothing was changed.',
    cure: 'Correct the request and try again',
  },
  'RMQ-1037': {
    title: 'authentication failed',
    cause:
      'A bug crashed the authentication thread. It is restarted within 2 s. Clients that were logging in are told to retry (MQTT 5: 0x88); connected clients are not affected.',
    cure: 'Please report this as a bug, with the preceding log lines',
  },
  'RMQ-1038': {
    title: 'certificates or keys of a listener cannot be used',
    cause:
      'A file of a TLS listener or of grpc.tls is missing or not in PEM format, the key is encrypted or does not match the certificate, a line of psk_file is invalid, or the path of a socket is taken. A starting broker exits; a running broker keeps using the previous files.',
    cure: 'Correct the file; it is reloaded within seconds, or immediately with `robust-server reload`',
  },
  'RMQ-1039': {
    title: 'messages cannot be received',
    cause:
      '`robust-ctl mqtt subscribe` or `robust-ctl demo` did not reach the broker, or was refused. The message includes the MQTT 5 reason code.',
    cure: 'Check the address, the credentials (--user) and the access rules (`robust-ctl acl list`)',
  },
  'RMQ-1040': {
    title: 'not allowed',
    cause:
      'The role or the tenant of an operator or token does not allow the request, or it was a cross-origin request with the cookie of a signed-in operator.',
    cure: 'Ask an admin for another role: `robust-ctl operator list` shows the role of each operator',
  },
  'RMQ-1041': {
    title: 'the storage thread failed',
    cause: 'A bug crashed the thread that talks to the remote store. It is restarted within 2 s, and uploads and reads are tried again.',
    cure: 'Please report this as a bug, with the preceding log lines',
  },
  'RMQ-1042': {
    title: 'cannot restore',
    cause:
      'The data directory is not empty, or the remote store fails or lacks a checkpoint or an object. A restore can safely be repeated.',
    cure: 'Correct what the message names, and run the restore again',
  },
  'RMQ-1043': {
    title: 'the backup failed',
    cause:
      'The destination cannot be written, another backup is running, the base does not fit, or a lane stayed without a leader. No backup was kept.',
    cure: 'Correct what the message names, and run the backup again',
  },
  'RMQ-1044': {
    title: 'the backup cannot be read',
    cause:
      'The backup or a link of its chain is damaged, missing or wrong, or a newer version made it. The message names the place. Nothing was restored.',
    cure: 'Use another copy of the backup, or an earlier one',
  },
  'RMQ-1045': {
    title: 'a connector thread failed',
    cause: 'A bug crashed a thread that runs sinks and sources. It is restarted within 2 s, and they go on from their stored positions.',
    cure: 'Please report this as a bug, with the preceding log lines',
  },
  'RMQ-1046': {
    title: 'connectors are not available at the moment',
    cause: 'Their thread or a shard is restarting or busy, or a stream cannot be read or written. The message has the reason.',
    cure: 'Try again in a few seconds',
  },
  'RMQ-1047': {
    title: 'invalid connector or rule',
    cause: 'The URL, an option, a secret or the SQL of a sink, source or rule is wrong. It was not saved.',
    cure: 'Correct it and try again; `robust-ctl sink types TYPE` and `source types TYPE` list the options',
  },
  'RMQ-1048': {
    title: 'the connection test failed',
    cause: 'The other system is unreachable or not allowed, refuses the login, or lacks the table. The connector was not saved.',
    cure: 'Remove the cause, or pass --no-test (shouldTest: false) to save a connector that waits for it',
  },
  'RMQ-1049': {
    title: 'the file has no usable text',
    cause: 'A file with SQL, an option or a secret is empty, or its encoding is unknown. Nothing was changed.',
    cure: 'Check the content of the file',
  },
  'RMQ-1055': {
    title: 'the connection to the remote broker failed',
    cause:
      'robust-ctl could not reach the HTTP port, did not trust its certificate, or lost the connection. A change may have been applied.',
    cure: 'Check the URL and the network, and before you repeat a change, check whether it was applied',
  },
  'RMQ-1056': {
    title: 'cannot use this context',
    cause: 'The context, URL or token of robust-ctl is missing, ambiguous or unsafe, or the command works only on the host of the broker.',
    cure: '`robust-ctl context list` shows the contexts',
  },
  'RMQ-1060': {
    title: 'the identity provider cannot be used',
    cause: 'The provider of single sign-on is unreachable or too slow, its certificate is not trusted, or it names another issuer.',
    cure: 'Try again, or sign in with a local account; an admin can check the provider, http.oidc.issuer and http.oidc.ca',
  },
} as const;

export type ErrorCode = keyof typeof ERROR_TABLE;

export interface BrokerErrorOptions {
  readonly cause?: unknown;
  /** A cure that fits this case better than the one in the table. */
  readonly cure?: string;
}

export class BrokerError extends Error {
  override readonly name = 'BrokerError';
  readonly code: ErrorCode;
  readonly cure: string;

  /** @param detail continues the title of the code: `on 127.0.0.1:1883 (mqtt tcp): in use by pid 812`. No full stop at its end. */
  constructor(code: ErrorCode, detail: string, options: BrokerErrorOptions = {}) {
    const entry: ErrorEntry = ERROR_TABLE[code];
    super(`${code} ${entry.title} ${detail}`.trimEnd(), options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.cure = options.cure ?? entry.cure;
  }

  /** Code, what happened and cure: what an operator reads. */
  get line(): string {
    // A message of several lines is a list: the cure stands below it.
    return this.message.includes('\n') ? `${this.message}\n  ${this.cure}.` : `${this.message}. ${this.cure}.`;
  }
}

/** What to show of anything that was thrown: our own errors with code and cure, others by their message. */
export function describeError(error: unknown): string {
  if (error instanceof BrokerError) return error.line;
  if (error instanceof Error) return error.message;
  return String(error);
}

/** The number that Linux has for an exceeded disk quota, on x64 and arm64. */
const EDQUOT = 122;

/** The `code` that Node puts on errors of system calls (EADDRINUSE, ENOENT); empty for anything else. */
export function systemCodeOf(error: unknown): string {
  if (!(error instanceof Error) || !('code' in error)) return '';
  // Node has no name for the error of a disk quota: its code is "Unknown system error -122".
  if ('errno' in error && error.errno === -EDQUOT) return 'EDQUOT';
  return typeof error.code === 'string' ? error.code : '';
}
