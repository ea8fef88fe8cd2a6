import type { GateRefusal } from '../../../base/entries.js';
import type { JoinedValues } from '../../../base/joined-values.js';
import type { Destination, NewRecord } from '../../streams/records/ports.js';
import type { GateRequest } from '../../topics/gate/ports.js';

/* What connectors ask of the broker. Requests and answers are plain data, and work from any shard of any node. See README.md. */

/** Every record that a connector stores has this header, with the connector's name. */
export const CONNECTOR_HEADER = 'mq:connector';

export interface ConnectorOwner {
  readonly id: string;
  readonly tenant: string;
  /** A revision of the catalogue that has the connector. Only a catalogue that is at least as new can say that it was deleted. */
  readonly revision: number;
}

/** With `values` it stands for one record for each of them, which all have its other fields. */
export type OutgoingRecord = readonly [destination: Destination, record: NewRecord, values?: JoinedValues];
export type MemoryChange = readonly [key: string, text: string | null];

export interface StoredState {
  readonly epoch: number;
  /** What the last save gave; null before the first. */
  readonly text: string | null;
  /** The number of records that were pushed. */
  readonly pushed: number;
}

export interface Push {
  readonly owner: ConnectorOwner;
  readonly records: readonly OutgoingRecord[];
}

/** The state, the memory and the records commit together. */
export interface Save extends Push {
  readonly epoch: number;
  /** It rises with each save of an epoch, so that a repeated request has no effect. */
  readonly serial: number;
  readonly text: string;
  readonly memory: readonly MemoryChange[];
}

/** After `unknown` a push may have been stored. Every other refusal has changed nothing. */
export type SaveOutcome = 'saved' | 'fenced' | 'busy' | 'disk-full' | 'over-quota' | 'no-stream' | 'unknown';

export interface ReadPlace {
  readonly stream: string;
  readonly streamId: number;
  readonly partition: number;
  readonly from: number;
}

export interface PlacesRequest {
  readonly tenant: string;
  readonly places: readonly ReadPlace[];
}

export interface PartitionExtent {
  readonly start: number;
  /** An open transaction holds it back. */
  readonly end: number;
  /** About the time of the first record from `from` on. Null if there is none, or if it is not in memory. */
  readonly timestampMs: number | null;
}

export interface RecordPage {
  /** Where the page begins. It is after `from` if records are missing, and before it if the log has begun again. */
  readonly from: number;
  /** Whole committed batches, one behind the other. The first may begin earlier. */
  readonly bytes: Uint8Array;
  readonly next: number;
  readonly end: number;
}

/** An answer for each place, in order. It is null if the leader does not know the stream, or cannot answer at the moment. */
type ByPlace<Answer> = readonly (Answer | null)[];

export interface ConnectorRequests {
  /** Begins a new epoch. Saves of earlier ones are refused from now on. */
  claim(owner: ConnectorOwner): StoredState & { readonly memory: readonly (readonly [key: string, text: string])[] };
  peek(owner: ConnectorOwner): StoredState;
  save(save: Save): SaveOutcome;
  push(push: Push): SaveOutcome;
  /** Applies the bans and rates of this node to the messages of a source. */
  admit(request: GateRequest): { readonly refusal: GateRefusal | null };
  /** Makes retention wait at these places, and releases all other holds of the owner. */
  hold(request: { readonly owner: ConnectorOwner; readonly places: readonly ReadPlace[]; readonly bytesMax: number }): true;
  measure(request: PlacesRequest): ByPlace<PartitionExtent>;
  /** Finds the first record with this timestamp or a later one, or else the end. */
  locate(request: PlacesRequest & { readonly timeMs: number }): ByPlace<number>;
  /** Earlier places come first when the bytes do not suffice for all. `pageBytesMax` limits each place. */
  read(request: PlacesRequest & { readonly bytesMax: number; readonly pageBytesMax?: number }): ByPlace<RecordPage>;
  /** Answers when a place may have a record, or within a second. It ends an earlier wait of the same reader. */
  wait(request: PlacesRequest & { readonly reader: string }): true;
  /** `fault` says why the stream does not exist afterwards. */
  createStream(request: { readonly tenant: string; readonly name: string; readonly partitions: number; readonly by: string }): {
    readonly fault: string | null;
  };
}

/** The requests on a shard. Call them within a turn. */
export type ConnectorPort = {
  [K in keyof ConnectorRequests]: (
    request: Parameters<ConnectorRequests[K]>[0],
    done: (answer: ReturnType<ConnectorRequests[K]>) => void,
  ) => void;
};

/** Whether the catalogue, at this revision or a later one, lacks the connector. */
export type IsConnectorDeleted = (id: string, revision: number) => boolean;
