import { expect, it } from 'vitest';
import { releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { Scene } from '../support.ts';

const agent = `if [ -e begun.txt ]; then cat > told.txt; else echo begun > begun.txt; echo 'Which error?'; exit 10; fi`;

it.skipIf(whyNotReleased !== null)(
  whyNotReleased ?? 'release 0.5.0 continues the work after a long answer, with its marked excerpt',
  async () => {
    await using scene = await Scene.start(
      [{ name: 'alpha' }, { name: 'older', program: releasedProgram('0.5.0') }],
      agent,
    );
    const [alpha, older] = [scene.peer('alpha'), scene.peer('older')];
    await older.cli(['pause']);
    const id = await scene.submit('alpha', 7);
    await alpha.taskWhere(id, 'the question', ({ question }) => question !== null);
    await alpha.cli(['pause']);
    await older.cli(['resume']);
    const answer = `This one:\n${'at handleRequest (server.js:1:17)\n'.repeat(600)}Only with vouchers.`;
    const { result } = await alpha.done((await alpha.json<{ id: string }>(['answer', id, answer])).id);
    expect(scene.fileAt(result?.commit ?? '', 'begun.txt')).toBe('begun\n');
    expect(scene.fileAt(result?.commit ?? '', 'told.txt')).toMatch(
      /Which error\?.*This one:.*\[\d+ bytes were left out\.].*Only with vouchers/s,
    );
  },
);
