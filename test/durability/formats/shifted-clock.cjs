'use strict';

/* Preloaded into every thread of a broker that opens an archive: see `clockOf` in archive.ts. */

const shiftMs = Number(process.env.CLOCK_SHIFT_MS);
const now = Date.now;
Date.now = () => now() + shiftMs;
