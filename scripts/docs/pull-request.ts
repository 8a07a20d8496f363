import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';
import type { DisposeStack } from '../../src/base/files/dispose-stack.ts';
import { GiteaRepository } from '../../test/support/gitea/repository.ts';
import { Gitea } from '../../test/support/gitea/server.ts';
import { Mesh } from '../../test/support/mesh.ts';
import { browserIn } from '../../test/support/system/browser.ts';

const testOf = (name: string, title: string, slug: string): string =>
  `require("node:test")("${name}", () => require("node:assert").equal(require("../slugify")("${title}"), "${slug}"));\n`;

const project = {
  'package.json': JSON.stringify({ scripts: { test: 'node --test', lint: 'node --check slugify.js' } }),
  'slugify.js': 'module.exports = (title) => title.toLowerCase().replace(/[^a-z0-9]+/g, "-");\n',
  'test/words.js': testOf('joins words', 'Two words', 'two-words') + testOf('keeps digits', 'Route 66', 'route-66'),
};

const agent = `
sed -i 's|title.toLowerCase()|title.normalize("NFD").replace(/[\\\\u0300-\\\\u036f]/g, "").toLowerCase()|' slugify.js
echo '${testOf('keeps accented letters', 'Crème brûlée', 'creme-brulee')}' > test/accents.js
git add --all; git commit --quiet --message 'Keep accented letters in slugs'
echo '\`slugify("Crème brûlée")\` now returns \`creme-brulee\` instead of \`cr-me-br-l-e\`. Accented letters counted as separators, so I remove the accents first. I added a test with the example from the issue.'`;

/** Lets a scripted agent fix a bug on the real Gitea, and saves a screenshot of its pull request. */
export async function drawPullRequest(opened: DisposeStack): Promise<void> {
  const executablePath = browserIn(process.env.PATH);
  if (executablePath === null) throw new Error('chromium is not installed');
  const gitea = await opened.use(new Gitea()).start();
  const repository = await GiteaRepository.create(gitea, project);
  const issue = await repository.openIssue('slugify drops accented letters');
  const config = { executor: 'command', command: agent };
  const peer = opened.use(Mesh.empty()).add({ name: 'desktop', config }, gitea.envOf());
  const { code, stderr } = await peer.cli(['run', `${repository.slug}#${issue}`]);
  if (code !== 0) throw new Error(stderr);

  const args = ['--disable-background-networking', '--disable-component-update', '--disable-sync', '--no-first-run'];
  const browser = opened.use(await chromium.launch({ executablePath, args }));
  const page = await browser.newPage({ viewport: { width: 1_100, height: 1_000 }, locale: 'en-US' });
  await page.goto(`${repository.url}/pulls/${issue + 1}`);
  const title = await page.locator('.issue-title-header').boundingBox();
  const description = await page.locator('.timeline-item.comment').first().boundingBox();
  if (title === null || description === null) throw new Error('the page has no pull request');
  const clip = { x: 0, y: title.y - 12, width: 1_100, height: description.y + description.height - title.y + 12 };
  await page.screenshot({ path: fileURLToPath(new URL('../../docs/pull-request.png', import.meta.url)), clip });
}
