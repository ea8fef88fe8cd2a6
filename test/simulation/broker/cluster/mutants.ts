import type { BrokerMutant } from '../mutants.js';

/* Planted bugs that only a cluster has, or that a cluster brings out in its own way. Each is hunted in a cluster of three nodes. */

const REPLICATION = 'src/journal/replication';
const STORE_CALL = 'const log = this.#log;\n        const done = ';

/** Answers appends before they are stored: those of this node itself with `===`, those of others with `!==`. */
function answerEarly(comparison: '===' | '!=='): string {
  return `const isEarly = ({ type, to }) => type === 'append-response' && to ${comparison} this.#host.self;
    this.#respond(responses.filter(isEarly)); responses = responses.filter((response) => !isEarly(response)); ${STORE_CALL}`;
}

export const CLUSTER_MUTANTS: readonly BrokerMutant[] = [
  {
    name: 'follower answers before its flush',
    rule: 2,
    breaks: 'an acknowledged entry is on fewer disks than a majority',
    file: `${REPLICATION}/lane-replica.js`,
    find: STORE_CALL,
    replace: answerEarly('!=='),
    faults: ['kill-process'],
    seed: 1,
  },
  {
    name: 'leader counts itself before its flush',
    rule: 2,
    breaks: 'an acknowledged entry is on fewer disks than a majority',
    file: `${REPLICATION}/lane-replica.js`,
    find: STORE_CALL,
    replace: answerEarly('==='),
    faults: ['kill-process'],
    seed: 5,
  },
  {
    name: 'high watermark at the local flush',
    rule: 2,
    breaks: 'a leader that is cut off acknowledges what no other node has',
    file: `${REPLICATION}/lead.js`,
    find: 'phase.store.advance(node.commitIndex,',
    replace: 'phase.store.advance(log.lastIndex,',
    faults: ['cut'],
    seed: 4,
  },
  {
    name: 'tables keep rows of a lost term',
    rule: 2,
    breaks: 'a deposed leader applies its own entries in place of those that replaced them',
    file: `${REPLICATION}/log-entries.js`,
    find: 'while (this.lastIndex >= first)',
    replace: 'slots = slots.map((slot, at) => ({ ...(this.at(first + at) ?? slot), term: slot.term })); while (this.lastIndex >= first)',
    faults: ['cut'],
    seed: 6,
  },
  {
    name: 'leader opens with an old memory of duplicates',
    rule: 2,
    breaks: 'a new leader serves before it has applied all that its predecessor acknowledged',
    file: `${REPLICATION}/lead.js`,
    find: "phase.kind === 'waiting' && log.applied.index === node.lastIndex",
    replace: "phase.kind === 'waiting'",
    faults: ['kill-node'],
    seed: 1,
  },
  {
    name: 'index kept after a full disk',
    rule: 2,
    breaks: 'a copy counts an entry that its disk refused',
    file: `${REPLICATION}/replica-log.js`,
    find: 'if (error !== null)\n                this.#fail(error);',
    replace: '',
    faults: ['full-disk', 'kill-node'],
    seed: 3,
  },
  {
    name: 'uncommitted tail is sealed',
    rule: 2,
    breaks: "a leader seals its own segment before the lane's log has committed that",
    file: `${REPLICATION}/leader-store.js`,
    find: "this.#write({ kind: 'seal', segment: id, footers }, done)",
    replace: "{ copy.apply({ kind: 'seal', segment: id, footers }, () => {}); this.#write({ kind: 'seal', segment: id, footers }, done); }",
    faults: ['cut'],
    seed: 1,
  },
  {
    name: 'learner counted as a voter',
    rule: 2,
    breaks: 'a leader that reaches only a learner acknowledges',
    file: 'src/raft/members.js',
    find: 'return jointCommittedIndex(this.#configuration, this);',
    replace:
      'return Math.max(jointCommittedIndex(this.#configuration, this), ...this.#configuration.learners.map((id) => this.acknowledgedBy(id)));',
    faults: ['resize'],
    seed: 1,
  },
  {
    name: 'fill leaves removed segments',
    rule: 2,
    breaks: 'a copy that was away keeps what the lane has removed meanwhile',
    file: `${REPLICATION}/fill.js`,
    find: 'if (!listed.has(id))',
    replace: 'if (false)',
    faults: ['kill-node'],
    seed: 2,
  },
  {
    name: 'offset of an outbox stored apart from the effect',
    rule: 3,
    breaks: 'a new leader has the effect of a message, and applies the message again',
    file: 'src/broker/core/outbox/inbox.js',
    find: 'log.table(TABLE).put(key, pack([series, applied]));',
    replace: 'leads.whenCommitted(log, () => log.table(TABLE).put(key, pack([series, applied])), () => {});',
    faults: ['kill-node'],
    seed: 3,
  },
  {
    name: 'late marker ends the next transaction',
    rule: 3,
    breaks: 'a new coordinator repeats a marker, and the partition takes it for the end of the transaction that is open now',
    file: 'src/broker/core/outbox/inbox.js',
    find: 'let applied = before;',
    replace: `for (const packed of messages.slice(0, before - first + 1)) if (/mark/.test(unpack(packed)[0])) this.#apply(packed, log, source);
      let applied = before;`,
    faults: ['kill-process'],
    seed: 1,
  },
  {
    name: 'old epoch settles',
    rule: 4,
    breaks: 'a home accepts the rows and wills of a holder that was cut off',
    file: 'src/broker/topics/homes/holders.js',
    find: 'return holder !== undefined && holder.front === front && holder.epoch === epoch;',
    replace: 'return true;',
    faults: ['break-link', 'hop'],
    seed: 1,
  },
  {
    name: 'push not resumed',
    rule: 4,
    breaks: 'a clean subscriber misses what a dead leader had acknowledged and not sent',
    file: 'src/broker/topics/pushes/live-pushes.js',
    find: 'position === undefined || position.isBehind)',
    replace: 'true)',
    faults: ['kill-node', 'break-link'],
    seed: 4,
  },
  {
    name: 'deposed leader answers OffsetFetch',
    rule: 4,
    breaks: 'a consumer group is told an offset that the new leader has replaced',
    file: 'src/journal/log/group.js',
    find: 'this.#host.store.isReplicated === true && !this.isDirty',
    replace: 'false',
    faults: ['cut'],
    seed: 18,
  },
];
