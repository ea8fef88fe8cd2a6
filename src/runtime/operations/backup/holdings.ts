import { type HeldSegment, noteOperation } from '../../../journal/snapshot/held-segment.js';
import type { BackupContent, BackupHeader } from './archive.js';
import { damaged } from './frames.js';
import { type HeldData, type Manifest, segmentKey, segmentsAfterSplit } from './manifest.js';

/** Follows the passes of a backup, and knows what it holds together with its base. */
export class Holdings {
  readonly #baseChain: readonly string[];
  readonly #basePages: ReadonlySet<string>;
  readonly #objects: Set<string>;
  #segments: Map<string, HeldSegment>;
  #groupLanes: number;
  /** The segments, objects and pages that the current pass has listed so far. */
  readonly #current = { segments: new Set<HeldSegment>(), objects: new Set<string>(), pages: new Set<string>() };

  constructor(base: Manifest | null) {
    this.#baseChain = base?.chain ?? [];
    this.#basePages = new Set(base?.pages);
    this.#objects = new Set(base?.objects);
    this.#segments = byKey(structuredClone(base?.segments ?? []));
    this.#groupLanes = base?.groupLanes ?? 0;
  }

  get held(): HeldData {
    return { groupLanes: this.#groupLanes, segments: [...this.#segments.values()], objects: [...this.#objects] };
  }

  beginPass(groupLanes: number): void {
    this.#segments = byKey(segmentsAfterSplit([...this.#segments.values()], this.#groupLanes, groupLanes));
    this.#groupLanes = groupLanes;
    for (const set of Object.values(this.#current)) set.clear();
  }

  /** @returns whether the backup must store the content. @throws BrokerError RMQ-1044. */
  take(content: BackupContent): boolean {
    switch (content.kind) {
      case 'page':
        this.#current.pages.add(content.name);
        return !this.#basePages.has(content.name);
      case 'part': {
        const { lane, operation } = content;
        const id = operation.segment;
        if (operation.kind === 'create') this.#segments.set(segmentKey(lane, id), { lane, id, state: 'partial', bytes: 0, runs: [] });
        noteOperation(this.#use(lane, id), operation);
        return true;
      }
      case 'kept-segment':
        this.#use(content.lane, content.segment);
        return false;
      case 'object':
      case 'kept-object':
        this.#objects.add(content.name);
        this.#current.objects.add(content.name);
        return content.kind === 'object';
      default:
        return content.kind === 'catalogue';
    }
  }

  /** Call it when the pass with this header is complete. */
  manifest({ id, cluster, takenAtMs }: Pick<BackupHeader, 'id' | 'takenAtMs'> & { readonly cluster: { readonly id: string } }): Manifest {
    const { segments, objects, pages } = this.#current;
    return {
      chain: [...this.#baseChain, id],
      clusterId: cluster.id,
      takenAtMs,
      groupLanes: this.#groupLanes,
      segments: [...segments].map((segment) => (segment.state === 'partial' ? { ...segment, state: 'open' } : segment)),
      objects: [...objects],
      pages: [...pages],
    };
  }

  #use(lane: number, id: number): HeldSegment {
    const segment = this.#segments.get(segmentKey(lane, id));
    if (segment === undefined) throw damaged(`it continues segment ${id} of lane ${lane}, but lacks its beginning`);
    this.#current.segments.add(segment);
    return segment;
  }
}

function byKey(segments: readonly HeldSegment[]): Map<string, HeldSegment> {
  return new Map(segments.map((segment) => [segmentKey(segment.lane, segment.id), segment]));
}
