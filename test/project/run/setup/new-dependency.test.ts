// @module-tag slow

import { expect, test } from 'vitest';
import { sandboxesFor, whyNoSandbox } from '../../../sandbox/support.ts';
import { useSetup } from './support.ts';

const reason = await whyNoSandbox();
const { pc, work, has } = useSetup();

test.for([true, false])('the checks of a commit share one install (sandbox: %s)', async (hasSandbox, { skip }) => {
  skip(hasSandbox && reason !== null, 'no sandbox works here');
  const options = hasSandbox ? { sandboxes: await sandboxesFor(pc.home) } : {};
  has(
    'npm',
    `if [ $1 = ci ]; then mkdir -p node_modules; cp package-lock.json node_modules/a; echo "installs $(cat node_modules/a)"
    else echo "checks $(cat node_modules/a)"; echo spoiled > node_modules/a; fi`,
  );
  const manifest = { scripts: { test: 'a', lint: 'b', typecheck: 'c' }, dependencies: { a: '*' } };
  const [before, after] = ['{"version": "1"}', '{"version": "2"}'];
  pc.personPushes({ 'package.json': JSON.stringify(manifest), 'package-lock.json': before });

  const { said, log } = await work(`echo '${after}' > package-lock.json`, options);
  const ofChange = (word: string) => said(word).filter((text) => text !== before);
  expect([ofChange('installs'), ofChange('checks')], log).toEqual([[after], [after, after, after]]);

  const next = await work('cat node_modules/a > seen.txt; echo 1 > a.js', options);
  expect([next.seen, ...new Set(next.said('checks'))], next.log).toEqual([before, before]);
});
