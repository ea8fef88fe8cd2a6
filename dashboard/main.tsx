import { render } from 'preact';
import { Shell } from './shell/shell.js';
import { noteArrival } from './shell/single-sign-on.js';
import { followSystem, showTheme } from './shell/theme.js';

/* The page of operators. It has no rights of its own: all that it shows and does is in the HTTP API. */

noteArrival();
showTheme();
followSystem();
const place = document.getElementById('page');
if (place !== null) render(<Shell />, place);
