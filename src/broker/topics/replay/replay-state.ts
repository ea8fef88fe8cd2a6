import type { GroupId } from '../../../journal/ports.js';
import type { ReplayPlaces } from './ports.js';

/** The last record of a topic that one leader has. */
export interface ChosenRecord {
  readonly place: ReplayPlaces[number];
  readonly timestampMs: number;
  /** Another leader has a later one. */
  isOutdated: boolean;
}

/** How far a replay is in the groups of one leader. */
export interface ReplayPart {
  readonly groups: readonly GroupId[];
  places: ReplayPlaces;
  /** The request that is under way; null: none. */
  asked: { readonly id: number; readonly ticket: number } | null;
  /** The last record of each topic is still to be found; where those are that are still to be read. */
  wantsLatest: boolean;
  chosen: readonly ChosenRecord[];
}

/** Which messages are read. */
export interface LogRange {
  readonly tenant: string;
  /** As clients of the tenant know it. */
  readonly filter: string;
  readonly fromMs: number;
  /** `last` gives only the last message of each topic, and without the properties of a replay. */
  readonly scope: 'all' | 'last-and-new' | 'last';
}

export interface ReadMessage {
  /** A PUBLISH of MQTT 5. */
  readonly frame: Uint8Array;
  readonly streamId: number;
  /** The timestamp of its record; 0 if a node of 0.11 has read it. */
  readonly timeMs: number;
}

/** How far a front has read the logs. */
export interface LogReading extends LogRange {
  readonly sinceMs: number;
  parts: readonly ReplayPart[];
  /** The latest record of each topic that any leader has named. It is emptied when all have answered. */
  readonly newest: Map<string, ChosenRecord>;
  readonly onPiece: (messages: readonly ReadMessage[]) => void;
}

/** A subscription that begins in the past, on the side of the session. */
export interface Replay {
  /** As it was subscribed to. */
  readonly text: string;
  readonly qos: 0 | 1 | 2;
  readonly identifiers: Uint8Array | null;
  readonly reading: LogReading;
}

/** The replays of one connection. */
export class Replays {
  /** Replays end with their connection, and no row has them. */
  readonly canSleep = false;
  #all: readonly Replay[] = [];

  /** A later change leaves this list as it is. */
  get all(): readonly Replay[] {
    return this.#all;
  }

  add(replay: Replay): void {
    this.#all = [...this.#all, replay];
  }

  /** Removes the replay of this subscription, if there is one. */
  take(text: string): Replay | undefined {
    const replay = this.#all.find((one) => one.text === text);
    this.#all = this.#all.filter((one) => one !== replay);
    return replay;
  }
}
