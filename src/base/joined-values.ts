/** Many short values in one buffer, so that passing them on costs no object for each. Outboxes store it (format 22). */
export type JoinedValues = readonly [bytes: Uint8Array, lengths: readonly number[]];

export function joinValues(values: readonly Uint8Array[]): JoinedValues {
  return [Buffer.concat(values), values.map(({ length }) => length)];
}

/** The results are views of the buffer. */
export function splitValues([bytes, lengths]: JoinedValues): Uint8Array[] {
  let end = 0;
  return lengths.map((length) => {
    end += length;
    return bytes.subarray(end - length, end);
  });
}

/** The values from `first` to before `end`, as a view. */
export function sliceValues([bytes, lengths]: JoinedValues, first: number, end: number): JoinedValues {
  const offsetOf = (index: number): number => lengths.slice(0, index).reduce((sum, length) => sum + length, 0);
  return [bytes.subarray(offsetOf(first), offsetOf(end)), lengths.slice(first, end)];
}
