import { once } from 'node:events';
import { connect } from 'node:net';

/*
  HTTP as bytes, for requests that no client would write. Many go over one connection without waiting. What is no HTTP ends the connection
  and takes the answers before it along, so then they are asked again in halves, until one is alone with its refusal.
*/

export interface RawRequest {
  readonly method: string;
  readonly target: string;
  /** Whole lines without their ends. */
  readonly headers: readonly string[];
}

export interface RawAnswer {
  /** 0: the connection was closed instead. */
  readonly status: number;
  readonly type: string;
  /** Announced; HEAD has no body. */
  readonly length: number;
  readonly body: string;
}

/** After it the server closes, whatever headers the others had. */
const LAST: RawRequest = { method: 'GET', target: '/', headers: ['connection: close'] };
const SILENCE_MS_MAX = 10_000;
const CLOSED: RawAnswer = { status: 0, type: '', length: 0, body: '' };

export async function askRaw(port: number, requests: readonly RawRequest[]): Promise<RawAnswer[]> {
  const answers = await askOnce(port, requests);
  if (answers.length === requests.length && !answers.some(isByParser)) return answers;
  if (requests.length === 1) return answers.length === 1 ? answers : [CLOSED];
  const half = requests.length >> 1;
  return [...(await askRaw(port, requests.slice(0, half))), ...(await askRaw(port, requests.slice(half)))];
}

/** The parser refuses without a word. */
function isByParser({ status, type }: RawAnswer): boolean {
  return status === 400 && type === '';
}

async function askOnce(port: number, requests: readonly RawRequest[]): Promise<RawAnswer[]> {
  const socket = connect(port, '127.0.0.1');
  const chunks: Buffer[] = [];
  socket.setTimeout(SILENCE_MS_MAX, () => socket.destroy());
  socket.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', () => socket.destroy()); // Ended by the server: that is an answer too.
  for (const { method, target, headers } of [...requests, LAST]) {
    socket.write(`${[`${method} ${target} HTTP/1.1`, 'host: localhost', 'content-length: 0', ...headers].join('\r\n')}\r\n\r\n`, 'latin1');
  }
  await once(socket, 'close');
  return answersIn(Buffer.concat(chunks).toString('latin1'), requests);
}

function answersIn(text: string, requests: readonly RawRequest[]): RawAnswer[] {
  const answers: RawAnswer[] = [];
  let at = 0;
  while (at < text.length && answers.length < requests.length) {
    const bodyAt = text.indexOf('\r\n\r\n', at) + 4;
    if (bodyAt < 4) break;
    const head = text.slice(at, bodyAt);
    const status = Number(/^HTTP\/1\.1 (\d{3})/.exec(head)?.[1]);
    const length = Number(/^content-length: (\d+)/im.exec(head)?.[1] ?? 0);
    const type = /^content-type: (.+)\r$/im.exec(head)?.[1] ?? '';
    at = bodyAt + (requests[answers.length].method === 'HEAD' ? 0 : length);
    answers.push({ status, type, length, body: text.slice(bodyAt, at) });
  }
  return answers;
}
