import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { accessFaults } from './open-page.js';
import { intruders } from './read-back.js';

type Texts = Readonly<Record<string, string>>;

/** What an operator does on a page. */
export class Visitor {
  readonly page: Page;

  constructor(page: Page) {
    this.page = page;
  }

  async open(...links: readonly (string | RegExp)[]): Promise<void> {
    for (const name of links) await this.page.getByRole('link', { name, exact: true }).first().click();
  }

  press(name: string): Promise<void> {
    return this.page.getByRole('button', { name, exact: true }).first().click();
  }

  async fill(fields: Texts): Promise<void> {
    for (const [label, text] of Object.entries(fields)) {
      const field = this.page.getByLabel(label, { exact: true }).and(this.page.locator('input, textarea, select')).first();
      await ((await field.evaluate(({ localName }) => localName)) === 'select' ? field.selectOption(text) : field.fill(text));
    }
  }

  async confirm(): Promise<void> {
    const dialog = this.page.getByRole('dialog');
    await dialog.locator('button[type=submit]').click();
    await dialog.waitFor({ state: 'detached' }).catch(async () => assert.fail(`${await dialog.textContent()}`));
  }

  async submit(action: string, fields: Texts = {}): Promise<void> {
    await this.press(action);
    await this.fill(fields);
    await this.confirm();
  }

  sees(text: string | RegExp): Promise<void> {
    return this.page.locator('main').getByText(text).first().waitFor();
  }

  /** Waits until the legend of the chart with this title has the text. */
  seesInChart(title: string, legend: RegExp): Promise<void> {
    return this.page.locator('.chart', { hasText: title }).filter({ hasText: legend }).first().waitFor({ timeout: 60_000 });
  }

  async checkPage(): Promise<void> {
    assert.deepEqual([...(await intruders(this.page)), ...(await accessFaults(this.page))], []);
  }
}
