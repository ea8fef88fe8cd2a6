import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { callerIn } from '../../broker/topics/gate/ports.js';
import type { StoredRecord } from '../../rules/ports.js';
import type { ConnectorReport } from '../control/ports.js';
import type { NewMessage, SourceInlet } from '../ports.js';
import { Unavailable } from '../ports.js';
import { ConnectorRun } from './connector-run.js';
import { withConnection, within } from './faults.js';
import { faultOfMessage, headersOfConnector, loadOf, outgoingOf, passGate } from './outgoing.js';
import type { Progress } from './progress.js';
import { sourceOf } from './targets.js';

const OPEN_MS = 30_000;
/** A source that has been connected for this time counts as running, even if no message has come. */
const SETTLED_MS = 1000;
/** A source that is over its rate asks again after this time, because the rate may have been raised. */
const RATE_WAIT_MS_MAX = 1000;

/** One source: its reader's messages are stored together with its position. */
export class SourceRun extends ConnectorRun {
  #pushed = 0;

  override get report(): ConnectorReport {
    const { counts, ...report } = super.report;
    return { ...report, counts: { ...counts, records: counts.records + this.#pushed, rows: counts.rows + this.#pushed } };
  }

  protected async attempt(progress: Progress): Promise<void> {
    const { site, plan, stopping } = this;
    if (progress.state.resets !== plan.definition.resets) progress.state.sourcePosition = null;
    progress.state.resets = plan.definition.resets;
    await this.begin(progress);
    if (!plan.isEnabled) {
      this.noteState('paused');
      if (!stopping.aborted) await once(stopping, 'abort');
      return;
    }
    await withConnection(sourceOf(site, plan).open(), OPEN_MS, stopping, async (reader) => {
      const timer = setTimeout(() => this.noteState('running'), this.state === 'starting' ? 0 : SETTLED_MS);
      await within(reader.run(this.#inletOf(progress)), null, stopping).finally(() => clearTimeout(timer));
      throw new Unavailable('the connection was closed');
    });
  }

  protected unreadPlaces(): [] {
    return [];
  }

  protected async survey(): Promise<void> {
    this.#pushed = (await this.site.ask('peek', this.owner)).pushed;
  }

  /** Rejects when the source stops. Its position has not moved then, so it reads the messages again. */
  async #waitForRates(messages: readonly NewMessage[]): Promise<void> {
    for (;;) {
      const refusal = await passGate(this.site, 'polling-source', callerIn(this.plan.tenant), loadOf(messages));
      if (refusal?.check !== 'rates') return;
      await sleep(Math.min(refusal.waitMs, RATE_WAIT_MS_MAX), undefined, { signal: this.stopping });
    }
  }

  #inletOf(progress: Progress): SourceInlet {
    const { state } = progress;
    const headers = headersOfConnector(this.plan.name);
    return {
      get position(): string | null {
        return state.sourcePosition;
      },
      store: async (messages, position) => {
        if (messages.length > 0) await this.#waitForRates(messages);
        for (const message of messages) {
          const fault = faultOfMessage(this.site, message);
          if (fault === null) progress.addRecord(outgoingOf(message, headers));
          else
            progress.addDeadLetter(
              unstoredRecord(message.destination.name, { ...message, timestampMs: message.timestampMs ?? Date.now() }),
              fault,
            );
          state.counts.rows += fault === null ? 1 : 0;
        }
        state.counts.records += messages.length;
        state.sourcePosition = position;
        await progress.save();
      },
      noteLag: (lag) => {
        this.lag = { lag, lagMs: 0, partitions: [] };
      },
      noteGap: (count, sentence) => progress.noteMissed(count, this.redact(sentence)),
    };
  }
}

/** A message that is in no stream, as a record. */
export function unstoredRecord(topic: string, fields: Partial<StoredRecord>): StoredRecord {
  return {
    ...{
      stream: '',
      topicId: '',
      partition: 0,
      offset: 0,
      timestampMs: Date.now(),
      topic,
      key: null,
      value: null,
      qos: 1,
      isRetained: false,
      expiresAtMs: 0,
    },
    ...{ contentType: null, responseTopic: null, correlationData: null, userHeaders: [], origin: null, isEvent: false, republishers: [] },
    ...fields,
  };
}
