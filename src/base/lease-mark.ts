/*
  The metadata of an offset that a cursor of leases has stored (broker/queues/leases/progress.ts). It is part of the data format.

    lease:<epoch>              the offset is that of the oldest message that is not settled
    lease:<epoch>+<settled>    this number of later messages is settled, and is no part of the lag
*/

const MARK = /^lease:(\d{1,15})(?:\+(\d{1,15}))?$/;

export function leaseMarkOf(epoch: number, settledAhead: number): string {
  return settledAhead > 0 ? `lease:${epoch}+${settledAhead}` : `lease:${epoch}`;
}

/** Returns null if the offset was not stored by a cursor. */
export function leaseEpochOf({ metadata }: { readonly metadata: string }): number | null {
  const match = MARK.exec(metadata);
  return match === null ? null : Number(match[1]);
}

export function settledAheadOf(stored: { readonly metadata: string } | null): number {
  return Number(MARK.exec(stored?.metadata ?? '')?.[2] ?? 0);
}
