import type { MoveEnd } from '../../../broker/queues/admin/ports.js';
import type { Vhost } from '../access/ports.js';
import { Refusal, resourceText } from '../message/refusal.js';
import type { QueueEntry } from '../topology/ports.js';
import type { Moved, Moving } from './ports.js';
import { inModel, missing, type OperatorSite, vhostOf } from './site.js';

function move(site: OperatorSite, { tenant, name, target, count }: Moving): Promise<Moved> {
  const vhost = vhostOf(site, tenant);
  if (target === name) throw new Refusal('PRECONDITION_FAILED', 'the source and the target are the same queue');
  return inModel<Moved>(site, (done) => {
    const source = findQueue(site, vhost, name);
    const destination = target === '' ? null : findQueue(site, vhost, target);
    if (source instanceof Refusal) return done(source);
    if (destination instanceof Refusal) return done(destination);
    site.queueAdmin.move({ queue: source.storage, route: target, count: count ?? Number.MAX_SAFE_INTEGER }, ({ moved, remaining, end }) =>
      done({ moved, remaining, obstacle: obstacleOf(site, end, moved) }),
    );
  });
}

function findQueue({ topology }: OperatorSite, vhost: Vhost, name: string): QueueEntry | Refusal {
  const queue = topology.view(vhost.id).queue(name);
  if (queue?.type !== 'stream') return queue ?? missing('queue', name, vhost);
  return new Refusal('PRECONDITION_FAILED', `${resourceText('queue', name, vhost.name)} is a stream; use classic or quorum queues`);
}

function obstacleOf({ topology }: OperatorSite, end: MoveEnd, moved: number): string | null {
  switch (end.why) {
    case 'done':
      return null;
    case 'time':
      return moved > 0 ? null : 'the queue is busy; try again';
    case 'no-queue':
      return 'the queue has been deleted';
    case 'disk-full':
      return 'the disk is full';
    case 'unknown':
      return 'the leader of the queue has changed or is down, so more messages may have moved; none is lost';
    case 'no-route':
      return end.text;
    default: {
      const name = topology.isReady ? topology.queueByStorage(end.target)?.name : undefined;
      const target = name === undefined ? 'the target queue' : `the queue "${name}"`;
      return `${target} ${end.why === 'target-full' ? 'has reached its length limit' : 'cannot take messages now'}`;
    }
  }
}

export const MOVE_QUERIES = [{ name: 'move', on: 'all', run: move }] as const;
