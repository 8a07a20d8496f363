import { chromium } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { GiteaRepository } from '../../support/gitea/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import { Mesh } from '../../support/mesh.ts';
import { browserIn } from '../../support/system/browser.ts';
import { patientMs, waitFor } from '../../support/wait.ts';

const program = browserIn(process.env.PATH);
const phone = { width: 390, height: 844 };

const files = {
  'package.json': JSON.stringify({ name: 'app', scripts: { test: 'node --test' } }),
  'Cargo.lock': 'vendor 1\n',
  'src/vendor.js': 'exports.price = 5;\n',
  'src/cart.js': "exports.total = require('./vendor.js').price;\n",
  'test/cart.test.js':
    "require('node:test')('adds up', () => require('node:assert').equal(require('../src/cart.js').total, 5));\n",
};
const table = `| Package | Type | Update | Change | Age | Adoption | Passing | Confidence |\n${'| --- '.repeat(8)}|\n${'| devDependencies '.repeat(8)}|`;
const agent = `cat > /dev/null; sed -i s/price/cents/ src/cart.js; echo 'The price is now called cents.'`;

describe.skipIf(lacksGitea || program === null)(onGitea('a repaired update, in Chromium if it is on the PATH'), () => {
  const gitea = useGitea();

  it('can be reviewed on a phone', async () => {
    const repository = await GiteaRepository.create(gitea, files);
    await repository.commit('update', 'Cargo.lock', 'vendor 2\n', 'main');
    await repository.commit('update', 'src/vendor.js', 'exports.cents = 5;\n');
    const { number } = await repository.openPull('update', { title: 'Update vendor to v2', body: table }, gitea.bob);
    const args = ['--executor', 'command', '--command', agent, '--sandbox', 'off', '--http', '127.0.0.1:0'];
    await using mesh = await Mesh.start([{ name: 'alpha', args }], gitea.envOf());
    const alpha = mesh.peer('alpha');
    await alpha.json(['watch', '--repo', repository.url]);
    await repository.label(number, 'peer');
    const isRepair = ({ key, state }: { key: string; state: string }): boolean =>
      key.includes(':checks:') && state === 'done';
    await waitFor('the repair', async () => (await alpha.status()).tasks.some(isRepair));

    const flags = ['--disable-background-networking', '--disable-component-update', '--disable-sync', '--no-first-run'];
    await using browser = await chromium.launch({ executablePath: program ?? '', args: flags });
    const page = await browser.newPage({ viewport: phone });
    page.setDefaultTimeout(patientMs);
    await page.goto((await alpha.json<{ url: string }>(['status', '--link'])).url);
    await page.getByRole('button', { name: 'Sign in' }).click();
    await page.getByRole('link', { name: /^Update vendor to v2/ }).click();
    const main = page.getByRole('main');
    // The report names the file too, before the diff has loaded.
    const fileTitles = main.locator('details details > summary');
    await fileTitles.getByText('Cargo.lock').waitFor();
    if (process.env.SCREENSHOTS)
      await page.screenshot({ path: `${process.env.SCREENSHOTS}/update.png`, fullPage: true });

    expect(await main.locator('.facts').innerText()).not.toContain('failed checks');
    expect((await main.getByText('The price is now called cents.').first().boundingBox())?.y).toBeLessThan(
      phone.height / 2,
    );
    expect((await fileTitles.allInnerTexts()).at(-1)).toContain('Cargo.lock');
    expect((await main.getByRole('cell').first().boundingBox())?.height).toBeLessThan(50);
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(phone.width);
  });
});
