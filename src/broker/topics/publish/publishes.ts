import type { Transport } from '../../../transport/ports.js';
import type { LogTarget } from '../../core/model.js';
import type { Receipts } from '../clients/receipts.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { DirectAppends } from '../direct/ports.js';
import type { Intake } from '../intake/ports.js';
import type { AppendLink } from '../links/run-ports.js';
import type { OutgoingBatches } from '../retained/outgoing-batches.js';
import { LoggedRun } from './logged-run.js';
import type { TopicFeed } from './ports.js';
import { Staging } from './staging.js';
import { WaitingRuns } from './waiting-runs.js';

type Ways = Pick<Publishes, 'receipts' | 'remoteAppends' | 'direct' | 'retainedBatches' | 'resolveRetained'>;

/** The publishes of a shard between their arrival and their acknowledgement, and their ways to the logs. */
export class Publishes {
  readonly staging: Staging;
  /** The acknowledgements that this shard owes. */
  readonly receipts: Receipts;
  /** The run that is being logged. */
  readonly loggedRun: LoggedRun = new LoggedRun();
  /** The runs that wait for this shard's commits. */
  readonly waiting: WaitingRuns;
  /** The runs that wait for a change of streams (held-runs.ts). */
  readonly heldRuns: Map<TopicConnection | null, { readonly orderUs: number; maybeRelease(): boolean }[]> = new Map();
  readonly remoteAppends: AppendLink;
  readonly direct: DirectAppends;
  readonly retainedBatches: OutgoingBatches;
  readonly resolveRetained: (topic: string) => LogTarget;
  /** Null while no queue is bound to a topic, and none has been. */
  feed: TopicFeed | null = null;
  /** Origins, stored events and bound schemas. The engine sets it before the shard starts. */
  intake: Intake | null = null;

  constructor(transport: Transport, ways: Ways) {
    this.staging = new Staging(transport);
    this.waiting = new WaitingRuns(this.staging);
    this.receipts = ways.receipts;
    this.remoteAppends = ways.remoteAppends;
    this.direct = ways.direct;
    this.retainedBatches = ways.retainedBatches;
    this.resolveRetained = ways.resolveRetained;
  }
}
