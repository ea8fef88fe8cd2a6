import { closeSync } from 'node:fs';
import type { OnAccepted } from '../../../transport/ports.js';

/**
 * Connections that main accepts while it is still opening listeners: that takes several of its turns, and the first port is open after
 * one. They wait here for the dealer. The limit of open files bounds them: beyond it clients wait in the backlog.
 */
export class EarlyArrivals {
  readonly #waiting: { readonly tag: number; readonly descriptors: Int32Array }[] = [];
  #deal: OnAccepted | null = null;
  /** Listeners that shards do not know yet. */
  readonly #held = new Set<number>();

  readonly onAccepted: OnAccepted = (tag, descriptors, count) => {
    if (this.#deal === null || this.#held.has(tag)) this.#waiting.push({ tag, descriptors: descriptors.slice(0, count) });
    else this.#deal(tag, descriptors, count);
  };

  /** From now on `deal` gets all, first of all those that waited. */
  passTo(deal: OnAccepted): void {
    this.#deal = deal;
    for (const { tag, descriptors } of this.#waiting.splice(0)) deal(tag, descriptors, descriptors.length);
  }

  /** What comes by a new listener waits. */
  hold(tag: number): void {
    this.#held.add(tag);
  }

  /** Shards know the listener, or there will be none: then its connections are closed. */
  release(tag: number, isOpen: boolean): void {
    this.#held.delete(tag);
    for (const arrival of this.#waiting.splice(0)) {
      if (arrival.tag !== tag) this.#waiting.push(arrival);
      else if (isOpen) this.#deal?.(tag, arrival.descriptors, arrival.descriptors.length);
      else for (const descriptor of arrival.descriptors) closeSync(descriptor);
    }
  }

  /** The node does not start after all. */
  close(): void {
    for (const { descriptors } of this.#waiting.splice(0)) for (const descriptor of descriptors) closeSync(descriptor);
  }
}
