/*
  Errors of the world (a port in use, a bad setting, a full disk): each has a code, a cause and a cure.

  One line reads: RMQ-1003 cannot listen on 127.0.0.1:1883 (mqtt tcp): in use by pid 812. Stop it, or set mqtt.tcp.port.
                  code     title         detail                                            cure

  Our own bugs are `assert`, the peer's faults are `ProtocolViolation`; neither has a code. Codes are never reused.
  `src/ERRORS.md` is made from this table by `npm run docs`.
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
    cause: 'The path is wrong, or this user may not read the file.',
    cure: 'Check the path and that this user may read the file',
  },
  'RMQ-1002': {
    title: 'settings are not valid',
    cause:
      'A name is misspelt, a value has the wrong form, no unit or is out of bounds, or two values contradict each other. All mistakes are listed at once, each with file, line and column, variable or argument.',
    cure: 'Correct them; `robust-server settings NAME` explains a setting, and `robust-server check FILE` checks a file without starting anything',
  },
  'RMQ-1003': {
    title: 'cannot listen',
    cause: 'Another process uses the port, the address is not one of this machine, or ports below 1024 need a privilege.',
    cure: 'Stop the process that uses the port, or set another port (0 picks a free one)',
  },
  'RMQ-1004': {
    title: 'data directory is in use',
    cause: 'Another broker runs with the same data_path; the message has its pid.',
    cure: 'Stop the other broker with `robust-server stop`, or set another data_path',
  },
  'RMQ-1005': {
    title: 'data directory cannot be used',
    cause: 'This user may not write there, the disk is full, or a file stands where a directory should be.',
    cure: 'Give this user the right to write there, or set another data_path',
  },
  'RMQ-1006': {
    title: 'this platform is not supported',
    cause: 'It is not Linux on x64 or arm64, or Node.js is older than 20.19.',
    cure: 'Use Linux on x64 or arm64 with Node 20.19 or later, 22 or 24',
  },
  'RMQ-1007': {
    title: 'build failed',
    cause: "Dependencies are not installed, or a source file does not compile. The compiler's output stands above the message.",
    cure: 'Run `npm ci` and `npm run build`, and read its output',
  },
  'RMQ-1008': {
    title: 'native transport is not available',
    cause: 'runtime.transport is "native", but the addon was not built: there is no C++17 compiler, or the headers of Node.js are missing.',
    cure: 'Install a C++17 compiler and run `npm run build`, or set runtime.transport = "auto"',
  },
  'RMQ-1009': {
    title: 'server is not running',
    cause: 'No broker runs with this data_path.',
    cure: 'Start it with `robust-server start`, or name the data_path that it uses',
  },
  'RMQ-1010': {
    title: 'server did not start',
    cause: 'The process ended, or was not ready within 30 s.',
    cure: 'Read data_path/server.log, or start it with --foreground',
  },
  'RMQ-1011': {
    title: 'server did not stop in time',
    cause: 'Stopping takes 30 s at most; the disk or the process hangs.',
    cure: 'Look at its log, then end it by `kill -9` and its pid; acknowledged messages are safe in streams with flush = "commit"',
  },
  'RMQ-1012': {
    title: 'listening beyond this machine needs authentication',
    cause: 'The host of a listener is not a loopback address, and anonymous clients would be allowed.',
    cure: 'Use a loopback address, or refuse anonymous clients with auth.anonymous = false; security.profile = "open" allows them from everywhere',
  },
  'RMQ-1013': {
    title: 'shard failed',
    cause: 'A bug in the broker ended one of its threads. The other shards go on, and this one is started again.',
    cure: 'Report the log lines before this one',
  },
  'RMQ-1014': {
    title: 'server cannot go on',
    cause: 'A bug in the broker, or shards that fail again and again.',
    cure: 'Report the log lines before this one; acknowledged messages are safe in streams with flush = "commit"',
  },
  'RMQ-1015': {
    title: 'control socket failed',
    cause: 'The name of data_path is too long for a socket (107 bytes), its disk has no sockets, or the server hangs.',
    cure: 'Use a short data_path on a local disk whose user may write there',
  },
  'RMQ-1016': {
    title: 'no file descriptors are left',
    cause:
      'The broker needs more open files than runtime.descriptors_reserved leaves it. New connections wait until some are free; WebSocket clients are refused meanwhile.',
    cure: 'Raise the limit of open files (`ulimit -n`, systemd LimitNOFILE), or runtime.descriptors_reserved',
  },
  'RMQ-1017': {
    title: 'WebSocket engine is not available',
    cause: 'mqtt.ws.engine is "uws", but uWebSockets.js is not installed, or its binary has an unknown checksum.',
    cure: 'Run `npm ci` again so that uWebSockets.js is installed, or set mqtt.ws.engine = "ws"',
  },
  'RMQ-1018': {
    title: 'journal cannot be opened',
    cause: 'A file of the journal is damaged, is from another version, is in use by another process, or its disk reports an error.',
    cure: 'See which file it is, and run `robust-ctl journal verify`; you can also restore data_path from a backup',
  },
  'RMQ-1019': {
    title: 'disk of the journal is full',
    cause:
      'Less than journal.free_space_min is free, or the disk refused a write. QoS 1 and 2 publishes are refused (MQTT 5: 0x97); reading goes on. On a disk without any space, persistent subscriptions are refused too, and no broker starts.',
    cure: 'Free some space or lower retention; publishes are accepted again as soon as there is space',
  },
  'RMQ-1020': {
    title: 'disk of the journal failed',
    cause:
      'A write or flush failed, or took longer than journal.flush_deadline. It is unknown what reached the disk, so nothing more is acknowledged and the broker ends.',
    cure: 'Look at the kernel log and the disk, then start the broker again',
  },
  'RMQ-1021': {
    title: 'journal is corrupt',
    cause: 'A file or an entry does not match its checksum. It is set aside, never deleted, and its records are missing.',
    cure: 'Run `robust-ctl journal verify` to see what is missing, and check the disk',
  },
  'RMQ-1022': {
    title: 'invalid stream settings',
    cause: 'Fewer partitions than before, another storage, an invalid filter or key, or a name that is taken.',
    cure: 'Correct them; `robust-ctl stream list` shows the streams that exist',
  },
  'RMQ-1023': {
    title: 'not found',
    cause: 'There is no stream, session, rule or other object of this name, or it was deleted.',
    cure: 'List what exists, for example with `robust-ctl stream list`',
  },
  'RMQ-1024': {
    title: 'shards did not answer',
    cause: 'A shard is being restarted or was busy for more than 5 s, or the server is still starting. What that shard knows is missing.',
    cure: 'Try again in some seconds; `robust-server status -o json` shows the state of each shard',
  },
  'RMQ-1025': {
    title: 'not confirmed',
    cause: 'A command that deletes something was not confirmed with y, or does not run in a terminal.',
    cure: 'Answer y, or give --yes',
  },
  'RMQ-1026': {
    title: 'output cannot be written',
    cause: 'This user may not write the file, or the disk is full.',
    cure: 'Choose another file, or free some space',
  },
  'RMQ-1027': {
    title: 'metadata service failed',
    cause:
      'Its thread ended, its files are damaged, or the disk of data_path/metadata reported an error. A failed flush is never repeated, so the node ends.',
    cure: 'Look at the kernel log and the disk, then start the node again; if its files are damaged, let it join anew with an empty data_path',
  },
  'RMQ-1028': {
    title: 'the cluster refuses this node',
    cause:
      'The node was removed, belongs to another cluster, or has the number of a node with another data directory. Numbers are never reused: a node with an empty data_path is a new one.',
    cure: 'Set its data_path aside, for no other node has its messages; with an empty one it can join: `robust-ctl cluster join <address> --token <token>`',
  },
  'RMQ-1029': {
    title: 'metadata service is not available',
    cause: 'There is no leader, or it did not answer in time. Without a majority of the voters metadata cannot be changed.',
    cure: 'Try again in some seconds; if that does not help, half of the voters or more are down: `robust-ctl cluster members` on a running node shows them',
  },
  'RMQ-1030': {
    title: 'revision conflict',
    cause: 'The object was changed after it was read, so its revision is not the expected one.',
    cure: 'Read it again, and repeat the change with its new revision',
  },
  'RMQ-1031': {
    title: 'the change is refused',
    cause: 'It is invalid, exceeds a limit, the name is taken, or something else depends on the object.',
    cure: 'Correct what the message says',
  },
  'RMQ-1032': {
    title: 'not authenticated',
    cause:
      "A gRPC call had neither the cluster's token nor a client certificate of its CA, or an HTTP request other than for health and metrics had no token.",
    cure: 'gRPC: give metadata.token or a certificate; HTTP: give http.token, or the one in data_path/secrets/http-token',
  },
  'RMQ-1033': {
    title: 'limit exceeded',
    cause: 'A queue is full, or the request is too large. Nothing was done.',
    cure: 'Send less, or wait for answers before you send more',
  },
  'RMQ-1034': {
    title: 'membership change refused',
    cause:
      'The only voter cannot leave, and a node with messages leaves only with --discard-messages. A node with streams or users of its own cannot join another cluster.',
    cure: 'Look at `robust-ctl cluster members`, and correct what the message says',
  },
  'RMQ-1035': {
    title: 'metadata is missing',
    cause: 'data_path/journal has records, but data_path/metadata, which names their streams, is empty. Nothing was changed.',
    cure: 'Restore data_path/metadata from a backup, or set data_path/journal aside and begin with an empty one',
  },
  'RMQ-1036': {
    title: 'the request is not valid',
    cause: 'A request has an unknown or missing field, or one of the wrong form. Nothing was done.',
    cure: 'Correct what the message says',
  },
  'RMQ-1037': {
    title: 'authentication failed',
    cause:
      'A bug ended the authentication thread. It is started again within 2 s. Waiting clients are told to try again (MQTT 5: 0x88); connected clients stay.',
    cure: 'Report the log lines before this one',
  },
  'RMQ-1038': {
    title: 'certificates or keys of a listener cannot be used',
    cause:
      'A file of a TLS listener or of grpc.tls is missing, is not PEM, has an encrypted key or one of another certificate, a line of psk_file is wrong, or the path of a socket is taken. At the start the broker ends; a running broker keeps the files it has.',
    cure: 'Correct the file; it is read again within seconds, or at once by `robust-server reload`',
  },
  'RMQ-1039': {
    title: 'messages cannot be received',
    cause:
      '`robust-ctl mqtt subscribe` or `robust-ctl demo` did not reach the broker, or was refused. The message has the reason code of MQTT 5.',
    cure: 'Check address, user name and password, and the access rules: `robust-ctl mqtt acl list`',
  },
  'RMQ-1040': {
    title: 'not allowed',
    cause:
      'The role or the tenant of an operator or token does not allow the request, or a page of another origin made it with the cookie of a signed-in operator.',
    cure: 'Ask an admin for another role: `robust-ctl operator list` shows who has which',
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
