import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { chromium } from 'playwright-core';
import { GiteaRepository } from '../../test/support/gitea/repository.ts';
import { Gitea } from '../../test/support/gitea/server.ts';
import { Mesh } from '../../test/support/mesh.ts';
import { browserIn } from '../../test/support/system/browser.ts';
import { shopAgent, shopFiles } from './shop.ts';

/** Up to this width, Gitea puts its sidebar below the conversation. */
const width = 767;
const margin = 12;

/** Lets a scripted agent change an application on the real Gitea, and saves a screenshot of its pull request. */
export async function drawPullRequest(opened: AsyncDisposableStack): Promise<void> {
  const executablePath = browserIn(process.env.PATH);
  if (executablePath === null) throw new Error('chromium is not installed');
  const gitea = await opened.use(new Gitea()).start();
  const repository = await GiteaRepository.create(gitea, shopFiles);
  const issue = await repository.openIssue('Customers cannot see what is in stock');
  const config = { executor: 'command', command: shopAgent(executablePath), sandbox: 'require' };
  const peer = opened.use(Mesh.empty()).add({ name: 'desktop', config }, gitea.envOf());
  const { code, stderr } = await peer.cli(['run', `${repository.slug}#${issue}`]);
  if (code !== 0) throw new Error(stderr);

  const args = ['--disable-background-networking', '--disable-component-update', '--disable-sync', '--no-first-run'];
  const browser = opened.use(await chromium.launch({ executablePath, args }));
  const page = await browser.newPage({ viewport: { width, height: 1_800 }, deviceScaleFactor: 2, locale: 'en-US' });
  await page.goto(`${repository.url}/pulls/${issue + 1}`);
  await page.addStyleTag({ content: ':root { --fonts-override: Inter, sans-serif }' });
  const description = page.locator('.timeline-item.comment').first();
  const text = await description.innerText();
  if (!/Verified.*empty database/s.test(text)) throw new Error(`the change was not verified with Postgres:\n${text}`);
  await description.getByAltText('The shop').evaluate((image) => image.decode());

  // The picture ends with the checks and the proof, which a reader unfolds with a click.
  const checks = description.locator('details', { hasText: /tests.*old code/s }).first();
  await checks.locator('summary').first().click();
  const top = await page.locator('.issue-title-header').boundingBox();
  const bottom = await checks.boundingBox();
  if (top === null || bottom === null) throw new Error('the page has no pull request');
  const clip = { x: 0, y: top.y - margin, width, height: bottom.y + bottom.height - top.y + 2 * margin };
  const small = execFileSync('pngquant', ['--nofs', '--speed=1', '-'], { input: await page.screenshot({ clip }) });
  writeFileSync(new URL('../../docs/images/pull-request.png', import.meta.url), small);
}
