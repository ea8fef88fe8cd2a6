import type { MessagePort } from 'node:worker_threads';
import type { NodeId } from '../../../raft/messages.js';
import type { HubNotice, PipeNotice } from './ports.js';

/** Credit for this many bytes is given at once. Less waits for a tick. */
const PROMPT_CREDIT_BYTES = 256 * 1024;
/** Copying a shorter packet into a shared notice costs less than a notice of its own. */
const MERGED_BYTES_MAX = 16 * 1024;
const EXPECTED_PIPES_MAX = 64;

/** The hub's end of one thread's port. It merges packets and gathers credit, so that the thread gets few messages. */
export class ThreadPort {
  /** Bytes that were posted to the thread, and for which it has not given `read` credit. */
  unreadBytes = 0;
  /** The names of the tickets whose connections go to this thread. */
  readonly expectedPipes: Set<string> = new Set();
  readonly #port: MessagePort;
  /** The `sent` credit that the thread has not been told of, by session. */
  readonly #credits = new Map<number, { readonly node: NodeId; bytes: number }>();
  readonly #gathered: Uint8Array[] = [];
  #isLastOwned = false;

  constructor(port: MessagePort) {
    this.#port = port;
  }

  tell(notice: HubNotice | PipeNotice): void {
    this.#port.postMessage(notice);
  }

  expectPipe(name: string): void {
    const [oldest] = this.expectedPipes;
    if (this.expectedPipes.size >= EXPECTED_PIPES_MAX) this.expectedPipes.delete(oldest);
    this.expectedPipes.add(name);
  }

  /** Queues frames until `flush`, which must come before frames of another node. @param isOwned their buffer may be transferred. */
  gather(node: NodeId, frames: Uint8Array, isOwned: boolean): void {
    const goesAlone = isOwned && frames.length > MERGED_BYTES_MAX;
    if (goesAlone) this.flush(node);
    this.#gathered.push(frames);
    this.#isLastOwned = isOwned;
    if (goesAlone) this.flush(node);
  }

  flush(node: NodeId): void {
    const gathered = this.#gathered;
    if (gathered.length === 0) return;
    const isMovable = gathered.length === 1 && this.#isLastOwned && gathered[0].byteOffset % 8 === 0;
    const bytes = isMovable ? gathered[0] : joined(gathered);
    gathered.length = 0;
    this.unreadBytes += bytes.length;
    this.#port.postMessage({ kind: 'packet', node, bytes } satisfies HubNotice, [bytes.buffer as ArrayBuffer]);
  }

  dropGathered(): void {
    this.#gathered.length = 0;
  }

  /** @param isWithheld the credit is only noted. */
  addCredit(node: NodeId, session: number, bytes: number, isWithheld: boolean): void {
    let credit = this.#credits.get(session);
    if (credit === undefined) {
      credit = { node, bytes: 0 };
      this.#credits.set(session, credit);
    }
    credit.bytes += bytes;
    if (isWithheld || credit.bytes < PROMPT_CREDIT_BYTES) return;
    this.#credits.delete(session);
    this.tell({ kind: 'sent', node, session, bytes: credit.bytes });
  }

  /** Gives the credit of each session that has gathered at least `bytesMin`, except for packets to the node `withheld`. */
  flushCredits(withheld: NodeId, bytesMin: number): void {
    for (const [session, { node, bytes }] of this.#credits) {
      if (node === withheld || bytes < bytesMin) continue;
      this.#credits.delete(session);
      this.tell({ kind: 'sent', node, session, bytes });
    }
  }

  close(): void {
    this.#port.close();
  }
}

/** Copies the parts into one buffer of its own. `Buffer.concat` could return a slice of Node's pool. */
function joined(parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const bytes = Buffer.allocUnsafeSlow(length);
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}
