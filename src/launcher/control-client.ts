import { connect } from 'node:net';
import { BrokerError, systemCodeOf } from '../base/errors.js';
import { ANSWER_BYTES_MAX, CONTROL_ANSWER, type ControlRequest, controlPathOf, LineBuffer, parseLine } from './control-wire.js';

const PERMISSION_CURE = 'Run the command with sudo, or as the user that runs the broker';

/**
 * Asks the server of a data directory.
 * @returns the body of its answer inside an object, or null if no server listens there. Throws RMQ-1015 if it does not answer within
 * `timeoutMs` or answers with an error that carries its own code.
 */
export function askControl(dataPath: string, request: ControlRequest, timeoutMs: number): Promise<{ readonly body: unknown } | null> {
  const path = controlPathOf(dataPath);
  return new Promise((resolve, reject) => {
    const buffer = new LineBuffer(ANSWER_BYTES_MAX);
    const socket = connect(path, () => socket.write(`${JSON.stringify(request)}\n`));
    socket.setEncoding('utf8');
    const fail = (error: unknown): void => {
      reject(error);
      socket.destroy();
    };
    const timer = setTimeout(() => fail(new BrokerError('RMQ-1015', `at ${path}: no response within ${timeoutMs} ms`)), timeoutMs);
    socket.on('data', (chunk) => {
      try {
        const line = buffer.push(String(chunk));
        if (line === null) return;
        resolve({ body: bodyOf(line, path) });
        socket.destroy();
      } catch (error) {
        fail(error);
      }
    });
    socket.on('error', (error) => {
      const failure = socketFailure(error, path);
      if (failure === null) resolve(null);
      else fail(failure);
    });
    socket.on('close', () => {
      clearTimeout(timer);
      reject(new BrokerError('RMQ-1015', `at ${path}: closed without a response`)); // Without effect if it was settled before.
    });
  });
}

/** Explains an error of the control socket. @returns null if no server listens there. */
export function socketFailure(error: unknown, path: string): BrokerError | null {
  const code = systemCodeOf(error);
  if (code === 'ENOENT' || code === 'ECONNREFUSED') return null;
  if (code === 'EACCES') return new BrokerError('RMQ-1015', `at ${path}: permission denied`, { cure: PERMISSION_CURE });
  return new BrokerError('RMQ-1015', `at ${path}: ${code}`, { cause: error });
}

/** @throws BrokerError RMQ-1015, or a RemoteError if the answer is a refusal. */
export function bodyOf(line: string, path: string): unknown {
  const answer = parseLine(line, CONTROL_ANSWER);
  if (answer === null) throw new BrokerError('RMQ-1015', `at ${path}: the response has an unexpected format`);
  if (!answer.ok) throw new RemoteError(answer.code, answer.error);
  return answer.body;
}

/** The server's own error line, code and cure included: shown as it is. */
export class RemoteError extends Error {
  override readonly name = 'RemoteError';
  /** Empty if it has none. */
  readonly code: string;

  constructor(code: string, line: string) {
    super(line);
    this.code = code;
  }
}
