import { expect, it } from 'vitest';
import { CliWorld } from '../cli/world.ts';

/** Made by the first release. People keep codes in notes and password managers. */
const code = 'im1-g1ggBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwdkaG9tZYF4Gi9pcDQvMTkyLjE2OC4xLjIwL3RjcC80MDAxB4TOqg';

it('a join code of the first release still works', async () => {
  using world = new CliWorld();
  expect(await world.run(['join', code, '--json']), world.stderr.join()).toBe(0);
  expect(JSON.parse(world.stdout.join())).toMatchObject({ mesh: 'home', already: false });
});
