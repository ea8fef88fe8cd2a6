import { runThread } from '../src/runtime/core/threads/hand-over.js';
import { isMetadataHandOver, runMetadata } from '../src/runtime/serving/metadata/thread.js';

/* Thread of the metadata service. Started by runtime/serving/metadata/spawn.ts. */
runThread(isMetadataHandOver, runMetadata);
