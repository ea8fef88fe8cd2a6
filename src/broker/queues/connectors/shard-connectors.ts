import { askAll } from '../../../base/ask-all.js';
import { assert } from '../../../base/assert.js';
import { splitValues } from '../../../base/joined-values.js';
import { decodeHold, encodeHold, HOLDS_TABLE } from '../../../journal/log/retention-holds.js';
import { partitionKeyOf } from '../../../journal/partition-key.js';
import type { GroupId, GroupLog } from '../../../journal/ports.js';
import { homeOf } from '../../core/leadership/ports.js';
import { askAllLeaders } from '../../core/peers/all-leaders.js';
import type { RequestKind } from '../../core/peers/ports.js';
import type { ShardCore } from '../../core/shard-core.js';
import type { CommittedReader } from '../../streams/committed-reader.js';
import type { Streams } from '../../topics/streams/ports.js';
import { CLAIM, forgetDeletedStates, type HomeParts, PEEK, PUSH, SAVE, serveConnectorHomes } from './connector-homes.js';
import type { ConnectorPort, ConnectorRequests, IsConnectorDeleted, OutgoingRecord, PlacesRequest, ReadPlace } from './ports.js';
import { LOCATE_PLACES, MEASURE_PLACES, READ_PLACES, servePlaces, WAIT_FOR_PLACES } from './serve-places.js';

const HOLD: RequestKind<Parameters<ConnectorRequests['hold']>[0], true> = {
  name: 'connector-hold',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};
/** The rows of deleted connectors are looked for every so many ticks. */
const SWEEP_TICKS = 50;
const LEADER_BYTES_MIN = 64 * 1024;

export interface ConnectorParts extends HomeParts {
  readonly streams: Streams;
  readonly reader: CommittedReader;
  readonly isDeleted: IsConnectorDeleted;
  /** Gets the size of each read before its answer is sent. The buffers of earlier reads are garbage by then. */
  readonly onRead?: (bytes: number) => void;
}

/** Opens both halves of the connectors' port. Every shard must do so before it starts. */
export function openConnectors(parts: ConnectorParts): ConnectorPort {
  const { context, reader, isDeleted } = parts;
  const logs = context.leadership.addLasting((log) => log, 'on-disk');
  servePlaces(context, reader, parts.onRead);
  serveConnectorHomes(parts);
  context.peers.serve(HOLD, (request, call) => {
    for (const log of logs.values()) putHold(context, log, request);
    call.answer(true); // A connector repeats its holds, so one that is lost with its commit comes again.
  });
  let ticks = 0;
  context.extensions.push({
    onTick: () => {
      ticks += 1;
      if (ticks % SWEEP_TICKS === 0) for (const log of logs.values()) forgetDeleted(log, isDeleted);
    },
    endTurn: () => false,
  });
  return portOf(parts);
}

function putHold({ journal }: ShardCore, log: GroupLog, { owner, places, bytesMax }: Parameters<ConnectorRequests['hold']>[0]): void {
  const offsets = places
    .filter(({ streamId, partition }) => journal.groupOf(streamId, partition) === log.id)
    .map(({ streamId, partition, from }) => [partitionKeyOf(streamId, partition), from] as const);
  const table = log.table(HOLDS_TABLE);
  const before = table.get(owner.id);
  const row = encodeHold({ revision: owner.revision, bytesMax, offsets });
  if (offsets.length === 0) {
    if (before !== undefined) table.delete(owner.id);
  } else if (before === undefined || Buffer.compare(before, row) !== 0) table.put(owner.id, row);
}

function forgetDeleted(log: GroupLog, isDeleted: IsConnectorDeleted): void {
  const holds = log.table(HOLDS_TABLE);
  for (const [id, bytes] of [...holds.entries()]) if (isDeleted(id, decodeHold(bytes).revision)) holds.delete(id);
  forgetDeletedStates(log, isDeleted);
}

function singleRecordsOf([destination, record, values]: OutgoingRecord): OutgoingRecord[] {
  return (values === undefined ? [record.value] : splitValues(values)).map((value) => [destination, { ...record, value }]);
}

function portOf({ context: { peers, journal, features }, topics, streams }: ConnectorParts): ConnectorPort {
  const groupOf = ({ streamId, partition }: ReadPlace): GroupId => journal.groupOf(streamId, partition);

  function ask<Request, Answer>(
    kind: RequestKind<Request, Answer>,
    group: GroupId,
    request: Request,
    done: (answer: Answer) => void,
  ): void {
    peers.ask(kind, group, request, (answer) => {
      assert(answer !== null, 'the request is repeated until it is answered');
      done(answer);
    });
  }

  /** Asks each leader about its places, and joins the answers. */
  function gather<Request extends PlacesRequest, Answer>(
    kind: RequestKind<Request, readonly (Answer | null)[]>,
    request: Request,
    done: (answers: readonly (Answer | null)[]) => void,
  ): void {
    const answers = request.places.map((): Answer | null => null);
    const shares = peers.byLeader(request.places.keys(), (at) => groupOf(request.places[at]));
    const { leaders } = peers;
    const askLeader = (share: readonly number[], settle: () => void): void => {
      const places = share.map((at) => request.places[at]);
      peers.ask(kind, groupOf(places[0]), { ...request, places }, (ofLeader) => {
        for (const [index, at] of share.entries()) answers[at] = ofLeader?.[index] ?? null;
        settle();
      });
    };
    // After a split, a leader no longer has all the places that it was asked about.
    askAll(shares, askLeader, () => (peers.leaders === leaders ? done(answers) : gather(kind, request, done)));
  }

  return {
    claim: (owner, done) => ask(CLAIM, homeOf(journal, owner.id), owner, done),
    peek: (owner, done) => ask(PEEK, homeOf(journal, owner.id), owner, done),
    save: (save, done) => ask(SAVE, homeOf(journal, save.owner.id), save, done),
    push({ owner, records: runs }, done) {
      const records = features.has('record-runs') ? runs : runs.flatMap(singleRecordsOf);
      peers.ask(PUSH, homeOf(journal, owner.id), { owner, records }, (outcome) => done(outcome ?? 'unknown'));
    },
    admit: (request, done) => done({ refusal: topics.gate.admit(request) }),
    hold(request, done) {
      const placesOf = (leader: GroupId): ReadPlace[] => request.places.filter((place) => peers.leaderOf(groupOf(place)) === leader);
      askAllLeaders(
        peers,
        (leader, settle) => peers.ask(HOLD, leader, { ...request, places: placesOf(leader) }, settle),
        () => done(true),
      );
    },
    measure: (request, done) => gather(MEASURE_PLACES, request, done),
    locate: (request, done) => gather(LOCATE_PLACES, request, done),
    read(request, done) {
      const leaders = peers.byLeader(request.places, groupOf).length;
      gather(READ_PLACES, { ...request, bytesMax: Math.max(LEADER_BYTES_MIN, Math.ceil(request.bytesMax / leaders)) }, done);
    },
    wait(request, done) {
      let isAnswered = request.places.length === 0;
      if (isAnswered) done(true);
      // A reader waits for a lane that is down only if it has no other, so that its waits do not pile up.
      const readable = request.places.filter((place) => !peers.isDown(groupOf(place)));
      for (const places of peers.byLeader(readable.length > 0 ? readable : request.places, groupOf))
        ask(WAIT_FOR_PLACES, groupOf(places[0]), { ...request, places }, () => {
          if (!isAnswered) done(true);
          isAnswered = true;
        });
    },
    createStream({ tenant, name, partitions, by }, done) {
      streams.change({ tenant, by, changes: [{ kind: 'create', name, partitionCount: partitions, configs: [] }] }, ([fault]) =>
        done({ fault: fault === null || fault.kind === 'exists' ? null : fault.message }),
      );
    },
  };
}
