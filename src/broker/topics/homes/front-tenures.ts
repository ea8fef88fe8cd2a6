import type { Front } from '../../core/peers/ports.js';

/** The tenure of the holders that a new leader reads from its rows. */
export const INHERITED = 0;
const FIRST = 1;

/**
 * Numbers the periods in which a home has had a link to each front. Every holder notes the tenure in which it was last confirmed, so the
 * home can take all sessions from a front without visiting them in that turn.
 */
export class FrontTenures {
  readonly #current = new Map<Front, number>();
  /** The earliest tenure of each front whose holders still have their sessions. */
  readonly #earliest = new Map<Front, number>();

  of(front: Front): number {
    return this.#current.get(front) ?? FIRST;
  }

  /** The link has ended. The holders keep their sessions until `endEarlier`, unless the front reports them again before that. */
  renew(front: Front): void {
    this.#current.set(front, this.of(front) + 1);
  }

  /** Ends all tenures of a front except the current one. @returns false if they had ended already. */
  endEarlier(front: Front): boolean {
    if (this.#earliest.get(front) === this.of(front)) return false;
    this.#earliest.set(front, this.of(front));
    return true;
  }

  isOver({ front, tenure }: { readonly front: Front; readonly tenure: number }): boolean {
    return tenure < (this.#earliest.get(front) ?? INHERITED);
  }
}
