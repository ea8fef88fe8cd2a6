import { partitionKeyOf } from '../../../journal/partition-key.js';
import type { GroupId, Offset, Sequence } from '../../../journal/ports.js';
import type { Extension } from '../../core/shard-core.js';
import type { Writer, Writes } from '../../core/writes/ports.js';
import { isDirect } from '../../topics/direct/ports.js';
import type { NewRecord, RecordView } from '../../topics/messages/ports.js';
import type { BatchRequest } from '../../topics/publish/ports.js';
import { OpenBatches, type Place } from '../records/open-batches.js';
import type { PartitionDirectory } from './partition-directory.js';
import { type BatchPlace, FIND_SEQUENCE, openPartitionWrites, type PartitionWrite } from './partition-writes.js';
import type { AppendReceipt, PartitionAddress } from './ports.js';
import { positionOf } from './positions.js';

/** Collects a front's records into one batch for each partition, and sends them as ordered writes, with one request for each leader. */
export class PartitionAppends implements Extension {
  readonly #directory: PartitionDirectory;
  readonly #writer: Writer<PartitionWrite, BatchPlace>;
  readonly #batches = new OpenBatches<AppendReceipt>((request, receipts) => this.#write(request, receipts));
  /** The places of the addresses that were used since the last flush. */
  readonly #places = new Map<PartitionAddress, Place>();

  constructor(directory: PartitionDirectory, writes: Writes, knowsSubscribers: () => boolean) {
    this.#directory = directory;
    this.#writer = openPartitionWrites(directory, writes, knowsSubscribers);
    directory.context.extensions.push(this);
  }

  add(address: PartitionAddress, record: NewRecord, receipt: AppendReceipt): void {
    const place = this.#directory.placeOf(address);
    if (place === null) receipt.onFailed();
    // The start of the turn could lie before a delivery time that the caller has just found to have passed.
    else this.#batches.add(place, record, this.#directory.context.clock.nowMs(), receipt);
  }

  addView(address: PartitionAddress, record: RecordView, receipt: AppendReceipt): void {
    const known = this.#places.get(address);
    const place = known ?? this.#directory.placeOf(address);
    if (place === null) receipt.onFailed();
    else {
      if (known === undefined) this.#places.set(address, place);
      this.#batches.addView(place, record, this.#directory.context.clock.nowMs(), receipt);
    }
  }

  onTick(): void {}

  endTurn(): boolean {
    if (this.#batches.isEmpty) return false;
    this.#places.clear();
    this.#batches.flush();
    this.#writer.flush();
    return true;
  }

  #write({ tenant, target, bytes }: BatchRequest, receipts: AppendReceipt[]): void {
    const { buffers, peers } = this.#directory.context;
    const { group } = target;
    const key = partitionKeyOf(target.stream, target.partition);
    // A request is answered as a whole, so a batch that waits for an upload travels alone.
    if (isDirect(target)) this.#writer.flush();
    this.#writer.add(group, String(key), [tenant, key, buffers.join([bytes])], bytes.length, (result) => {
      if (typeof result === 'string') fail(receipts);
      else if (result[1] !== undefined) this.#confirm(receipts, group, result[0], result[1]);
      else {
        const address = this.#directory.addressOf(tenant, key);
        if (address === null) fail(receipts);
        else peers.ask(FIND_SEQUENCE, group, [address, result[0]], (sequence) => this.#confirm(receipts, group, result[0], sequence));
      }
    });
    if (isDirect(target)) this.#writer.flush();
  }

  /** @param sequence null if the stored batch cannot be read any more. Its records then have the position 0, like delayed ones. */
  #confirm(receipts: AppendReceipt[], group: GroupId, offset: Offset, sequence: Sequence | null): void {
    const { journal } = this.#directory.context;
    for (let at = 0; at < receipts.length; at += 1)
      receipts[at].onStored(offset + at, sequence === null ? 0 : positionOf(journal, group, sequence + at));
    // The outgrown table of a Map may still point here. It would carry all these requests into the old generation of the heap.
    receipts.length = 0;
  }
}

function fail(receipts: AppendReceipt[]): void {
  for (const receipt of receipts.splice(0)) receipt.onFailed();
}
