import type { Offset } from '../ports.js';
import type { RemotePart } from './remote-object.js';

/*
  What one partition has in the remote store:

    logStart            localStart        end
    | only in the store | in both places  | only on the local disk |
*/
export class RemoteLog {
  /** Rising. They have every record from the start of the log to `end`. */
  readonly parts: RemotePart[] = [];
  /** Records below it are read from the store. */
  localStart: Offset = 0;
  end: Offset = 0;
  bytes = 0;
  records = 0;

  /** The part must follow the last one. */
  add(part: RemotePart): void {
    this.parts.push(part);
    this.end = part.end;
    this.bytes += part.bytes;
    this.records += part.records;
  }

  /** Removes the parts that end at the offset or before it, and returns them. */
  takeBelow(offset: Offset): RemotePart[] {
    const gone = this.parts.splice(0, this.placeOf(offset));
    for (const { bytes, records } of gone) {
      this.bytes -= bytes;
      this.records -= records;
    }
    return gone;
  }

  /** The place of the first part that ends after the offset; the number of parts if there is none. */
  placeOf(offset: Offset): number {
    let low = 0;
    let high = this.parts.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.parts[middle].end > offset) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
