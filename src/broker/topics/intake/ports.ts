import type { Identity } from '../../../auth/ports.js';
import { assert } from '../../../base/assert.js';
import type { StreamIntake } from '../../../base/stream-intake.js';
import type { GroupLog, StreamId } from '../../../journal/ports.js';
import type { Header, NewRecord } from '../messages/ports.js';
import type { AcceptedBatch, CheckedBatch } from '../publish/checked-batch.js';
import type { DivertedBatches } from './verdicts.js';

/* What the publish paths call for a stream that has a `StreamIntake`. Call it within a turn. See README.md. */

export interface Intake {
  /** The options of the stream that stores an MQTT topic. */
  optionsOf(tenant: string, topic: string): StreamIntake | undefined;
  /** Why the stream does not take the value. Null if it does, also if its action is `count`. */
  faultOf(intake: StreamIntake, value: Uint8Array): string | null;
  /**
   * Calls `faultOf` for each value, in as many turns as that takes. The values must stay unchanged until `done`.
   * Calls are answered in their order, possibly within the call.
   */
  check(intake: StreamIntake | undefined, values: readonly Uint8Array[], done: (faults: readonly (string | null)[]) => void): void;
  /**
   * Checks the values of a producer's batch, in as many turns as that takes. It copies the bytes.
   * @param done gets the batch unchanged, without its diverted records, or refused. It may be called within this call.
   */
  sift(intake: StreamIntake, batch: AcceptedBatch, done: (sifted: CheckedBatch) => void): void;
  /** The header for `NewRecord.ownHeaders` that says who published. */
  originHeader(publisher: Identity): Header;
  countRefused(messages: number): void;
  /** Stores an invalid record with its reason, for a client that waits for it. @param topic its MQTT topic, if any. */
  divert(intake: StreamIntake, record: NewRecord, topic: string | null, fault: string, done: (isStored: boolean) => void): void;
  /** The names are empty if the stream has been deleted. */
  namesOf(stream: StreamId): Pick<StreamIntake, 'tenant' | 'stream'>;
  /** Whether a client's message can be diverted from this log group now. */
  mayDivertFrom(log: GroupLog, tenant: string, stream: string): boolean;
  /** Writes the batches into the outbox of the open entry. @param done is called when the outbox knows their outcome. */
  divertFrom(log: GroupLog, tenant: string, diverted: DivertedBatches, done?: () => void): void;
  /** Whether any stream of the tenant has a filter below `$events/`. */
  storesEvents(tenant: string): boolean;
  /** Stores the event if a stream has a filter for its topic. The fields `timestamp` and `node` are added. */
  storeEvent(tenant: string, topic: string, clientId: string, fields: object): void;
}

export function intakeOn({ publishes }: { readonly publishes: { readonly intake: Intake | null } }): Intake {
  const { intake } = publishes;
  assert(intake !== null, 'the intake is opened before the shard starts');
  return intake;
}
