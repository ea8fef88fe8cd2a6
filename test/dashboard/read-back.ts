import type { Page } from 'playwright-core';

/* What a page shows of texts, read as a person would: signs for what cannot be seen are taken for what they stand for. */

/** In the page. As text, for tests are compiled without what browsers have. */
const READ = `(selector) => [...document.querySelectorAll(selector)].map((element) => {
  let text = '';
  for (const node of element.childNodes) {
    if (node.nodeType === Node.TEXT_NODE) text += node.data;
    else if (node.className === 'sign') {
      const code = /^‹U\\+([0-9A-F]+)›$/.exec(node.textContent)?.[1];
      const sign = node.textContent.charCodeAt(0);
      text += code ? String.fromCodePoint(parseInt(code, 16)) : sign === 0x2421 ? '\\x7f' : sign < 0x2421 ? String.fromCharCode(sign - 0x2400) : node.textContent;
    } else if (node.className !== 'quiet') text += ' became ' + node.outerHTML;
  }
  return text.toWellFormed();
})`;

/** What no text may bring into a page: it would run, be fetched or lead away. Charts have drawings of their own, and no foreign text. */
const INTRUDERS = `(() => {
  const found = [...document.querySelectorAll('main :is(script, style, img, svg, iframe, object, embed, base, meta, link, form[action], [style], [srcdoc]):not(.chart *)')];
  const handlers = [...document.querySelectorAll('*')].filter((element) => element.getAttributeNames().some((name) => name.startsWith('on')));
  const away = [...document.links].filter(({ href }) => !href.startsWith(location.origin + location.pathname + '#/'));
  return ['ran' in globalThis ? 'something ran' : '', ...[...found, ...handlers, ...away].map((element) => element.outerHTML.slice(0, 300))].filter(Boolean);
})()`;

/** The texts in all elements that match. */
export function readBack(page: Page, selector: string): Promise<string[]> {
  return page.evaluate<string[]>(`(${READ})(${JSON.stringify(selector)})`);
}

export function intruders(page: Page): Promise<string[]> {
  return page.evaluate<string[]>(INTRUDERS);
}
