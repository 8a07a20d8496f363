// @module-tag promise (what people have stored opens)

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { useFolder } from '../../agents/support.ts';
import { releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { waitFor } from '../../support/wait.ts';
import { Scene, slug } from '../support.ts';

const folder = useFolder();
const at = (name: string): string => join(folder.path, name);
/** A shell line that says that it was reached, and then waits until the PCs have been updated. */
const waitForUpdate = (): string => `touch ${at('reached')}; until [ -e ${at('updated')} ]; do sleep 0.2; done`;
const reached = (): Promise<unknown> => waitFor('the old version waits', () => existsSync(at('reached')));
const oldPc = (name: string, ...args: string[]) => ({
  name,
  args: ['--sandbox', 'off', ...args],
  program: releasedProgram('0.4.0'),
});

describe.skipIf(whyNotReleased !== null)(whyNotReleased ?? 'after an update from release 0.4.0', () => {
  it('an unfinished checkpoint is continued, and a changed priority remains', async () => {
    const agent = `[ -e work.txt ] && exec echo rest >> work.txt; echo half > work.txt; ${waitForUpdate()}`;
    await using scene = await Scene.start([oldPc('alpha')], agent);
    const alpha = scene.peer('alpha');
    const running = await scene.submit('alpha', 7);
    await reached();
    const waiting = await scene.submit('alpha', 8);
    await alpha.json(['submit', '8', '--repo', slug, '--priority', 'low']);

    await alpha.update();
    writeFileSync(at('updated'), '');
    expect((await alpha.task(waiting)).priority).toBe('low');
    const { result } = await alpha.done(running);
    expect(scene.fileAt(result?.commit ?? '', 'work.txt')).toBe('half\nrest\n');
  });

  it('the finished checkpoint of moved work is tested and published without an agent', async () => {
    const beta = { ...oldPc('beta'), env: { HAS_LIBRARY: 'only-beta-has-it' }, config: { passEnv: ['HAS_LIBRARY'] } };
    const agent = `echo run >> ${at('runs')}; echo whole > work.c; echo 'Wrote it all.'`;
    await using scene = await Scene.start([oldPc('alpha', '--capacity', '2'), beta], agent);
    scene.push('main', 'Makefile', 'test:\n\t@sh test.sh\n');
    scene.push(
      'main',
      'test.sh',
      `[ "$HAS_LIBRARY" ] || { echo 'error: no library'; exit 1; }\n${waitForUpdate()}\necho 'ok 1'\n`,
    );
    const id = await scene.submit('alpha');
    await reached();

    // A PC that stayed up for a moment longer would publish the work untested.
    const pcs = [scene.peer('beta'), scene.peer('alpha')];
    await Promise.all(pcs.map((pc) => pc.end('SIGKILL')));
    writeFileSync(at('updated'), '');
    for (const pc of pcs) await pc.update();
    const { result, attempts } = await scene.done('beta', id);
    expect(attempts[0]?.why?.code).toBe('work-moved');
    expect(result?.verified).toBe(true);
    expect(scene.fileAt(result?.commit ?? '', 'work.c')).toBe('whole\n');
    expect(scene.github.pulls()[0]?.body).toContain('Wrote it all.');
    expect(readFileSync(at('runs'), 'utf8')).toBe('run\n');
  });
});
