import { type Browser, type BrowserContext, chromium, type Page } from 'playwright-core';
import { browserIn } from '../../support/system/browser.ts';

export const program = browserIn(process.env.PATH);
export const phone = { width: 390, height: 844 };

export function launchBrowser(): Promise<Browser> {
  const args = ['--disable-background-networking', '--disable-component-update', '--disable-sync', '--no-first-run'];
  return chromium.launch({ executablePath: program ?? '', args });
}

export async function signIn(context: BrowserContext, link: string): Promise<Page> {
  const page = await context.newPage();
  page.setDefaultTimeout(300_000);
  await page.goto(link);
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByRole('navigation').waitFor();
  return page;
}
