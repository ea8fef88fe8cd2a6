import type { InputBudget } from '../input-budget.js';
import { UNBUDGETED_INPUT_BYTES } from '../ports.js';
import type { Connection } from './connection.js';

/** A connection that has so much to be cut is read no more. */
const INPUT_HIGH_BYTES = 256 * 1024;

/** Decides which carriers are read, and asks the input budget for the room that long frames need. */
export class InputFlow {
  readonly #budget: InputBudget;
  /** Connections whose long frame was cut in this batch. */
  readonly #ended: Connection[] = [];

  constructor(budget: InputBudget) {
    this.#budget = budget;
  }

  /** Reads only what may be cut soon: a connection that is paused, gated, faulted or has enough stops its carrier. */
  adjust(connection: Connection): void {
    const carrier = connection.carrier;
    if (carrier === null || !connection.isLive) return;
    const { length } = connection.input;
    if (length >= UNBUDGETED_INPUT_BYTES && length < connection.need && connection.grant === 'none') {
      connection.grant = 'requested';
      this.#budget.onRequest(connection.id, connection.need);
    }
    const waitsForGrant = connection.grant === 'requested' && length < connection.need;
    const isEnough = waitsForGrant || length >= Math.max(INPUT_HIGH_BYTES, connection.need);
    const isGated = connection.isGated && connection.isGateShut;
    if (connection.isPaused || connection.isFaulted || isGated || isEnough) carrier.pauseReading(isEnough || isGated);
    else carrier.resumeReading();
  }

  grant(connection: Connection): void {
    if (connection.grant !== 'requested') return;
    connection.grant = 'granted';
    this.adjust(connection);
  }

  /** The frame at the front was cut. Its room stays reserved until the protocol has seen it, and has perhaps held it. */
  onFrameCut(connection: Connection): void {
    if (connection.grant !== 'none') this.#ended.push(connection);
  }

  endBatch(): void {
    for (let connection = this.#ended.pop(); connection !== undefined; connection = this.#ended.pop()) {
      this.release(connection);
      this.adjust(connection);
    }
  }

  release(connection: Connection): void {
    if (connection.grant === 'none') return;
    connection.grant = 'none';
    this.#budget.onFrameEnd(connection.id);
  }
}
