import { MACHINE } from './base/machine.js';
import { dropEarly, startEarly } from './runtime/core/threads/early-threads.js';
import { METADATA_THREAD, shardThread } from './runtime/core/threads/thread-kinds.js';

/* The first thing that a server does: `bin/programs.js` runs it before it looks at anything else. */
startEarly(shardThread(0));
startEarly(METADATA_THREAD);

/** For a build that turns out to be stale. */
export const drop: () => void = dropEarly;

/** `bin/programs.js` sizes Node's thread pool by this. */
export const cores: number = MACHINE.cores;
