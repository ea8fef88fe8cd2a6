/** Copies the used slots of an `Outbound` table from one of its columns to a column of another size. An entry of 0 is a free slot. */
export function moveSlots<Value, Column extends { [slot: number]: Value; readonly length: number }>(
  entries: Int32Array,
  from: Column,
  to: Column,
): Column {
  for (let slot = 0; slot < entries.length; slot += 1) if (entries[slot] !== 0) to[(entries[slot] >>> 2) & (to.length - 1)] = from[slot];
  return to;
}
