// @module-tag slow

import { describe, expect, test } from 'vitest';
import { useSetup } from '../../project/run/setup/support.ts';
import { job, workflow } from '../../project/support.ts';
import { sandboxesFor, whyNoSandbox } from '../../sandbox/support.ts';

describe.skipIf((await whyNoSandbox()) !== null)('what a preparing step of CI builds', () => {
  const { pc, work } = useSetup();
  const inSandbox = async (agent: string) => work(agent, { sandboxes: await sandboxesFor(pc.home) });

  /** The build copies `src` to `out`, and counts its runs. The tests read only `out`, which git does not ignore. */
  const project = (...steps: readonly string[]) => ({
    Makefile: 'test:\n\t@grep -q good out/a && test $$(wc -l < out/runs) = 1 && echo ok 1\n',
    'build.sh': 'mkdir -p out; cp -u src/* out/; echo >> out/runs',
    'src/a': 'good',
    ...workflow({ ci: job([...steps, 'make test']) }),
  });

  test('stays for the next agent, reaches no check, and is not published', async () => {
    pc.personPushes(project('sh build.sh'));
    await inSandbox('echo very good > src/a');
    const { seen, verified, files } = await inSandbox('grep -c "" out/runs > seen.txt');
    expect([seen, verified, files.includes('out/runs')]).toEqual(['2', true, false]);
  });

  test.each([
    ['the same', { run: 'make build' }],
    ['skipped', { run: 'make build', if: "steps.cache.outputs.hit == 'no'" }],
  ])('is built once for the agent, if the step is %s', async (_, build) => {
    const Makefile = `build:\n\tsh build.sh\n${project().Makefile}`;
    // With a service, the build counts as a preparing step.
    const ci = { ...job([{ id: 'cache', run: 'true' }, build, 'make test']), services: { db: { image: 'redis' } } };
    pc.personPushes({ ...project(), Makefile, '.gitignore': 'out', ...workflow({ ci }) });
    const { seen, log } = await inSandbox('grep -c "" out/runs > seen.txt');
    expect(seen, log).toBe('1');
  });

  test('is removed for a step that fails on top of it, and never has the data of a seed', async () => {
    pc.personPushes(project('mkdir out && sh build.sh', 'echo row >> seeds.txt'));
    await inSandbox('true');
    expect((await inSandbox('cat out/a seeds.txt > seen.txt')).seen).toBe('goodrow');
  });
});
