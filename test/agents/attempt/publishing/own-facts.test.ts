// @module-tag slow

/** What is true only of this PC stays out of the result: its folders, its registries and its owner's git files. */
import { join } from 'node:path';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { writeTree } from '../../../project/support.ts';
import { usePc } from '../../pc.ts';
import { jobFor } from '../../support.ts';

const pc = usePc();
const home = (): string => join(pc.folder, 'owner');
beforeEach(() => {
  pc.opensPullRequests();
  writeTree(home(), { '.config/git/ignore': '*.sql\n', '.config/git/attributes': '*.txt text\n' });
  vi.stubEnv('HOME', home());
  return () => vi.unstubAllEnvs();
});

/** Runs a task whose agent does `first` in its first run, and `later` in each further one. */
function start(first: string, later = ':', verify = 'true') {
  const done = '"$PEER_SESSION_DIR/done"';
  const agent = `echo agent >&2; cat > /dev/null; if [ -e ${done} ]; then ${later}; else : > ${done}; ${first}; fi`;
  const attempt = pc.start(agent, jobFor(pc.task({ verify })), {
    verify: { commands: {}, maxFixes: 1 },
    setup: { commands: { [pc.origin]: false }, lend: {}, network: 'allowed', installTools: false },
  });
  return { ...attempt, countRuns: async () => (await attempt.log()).match(/^agent$/gm)?.length };
}
const body = (): string => pc.forge.pulls[0]?.body ?? '';

test('the owner’s ignore and attributes files do not shape the commit', async () => {
  const { job, published } = start("echo 'drop table a;' > 002.sql; printf 'a\\r\\nb' > b.txt");
  await published();
  expect([pc.fileOf(job.task, '002.sql'), pc.fileOf(job.task, 'b.txt')]).toEqual(['drop table a;', 'a\r\nb']);
});

test('published text has relative paths, and `~` for the home folder', async () => {
  const describes = `printf '# Add b\\n\\nSee %s and %s' "$PWD/b.txt" "${home()}/notes" > "$PEER_OUTPUT_DIR/pull-request.md"`;
  const fails = 'test ! -e b.txt || { echo "at $PWD/b.txt:1"; exit 1; }';
  const { published, reports } = start(`echo b > b.txt; ${describes}; echo "Wrote $PWD/b.txt."`, ':', fails);
  await published();
  expect(body()).toMatch(/See b\.txt and \\?~\/notes.*^at b\.txt:1$/ms);
  expect(await reports.wait('done')).toMatchObject({ summary: expect.stringMatching(/Wrote b\.txt\.$/) });
});

describe('a registry of this PC’s settings', () => {
  const mirror = 'https://git.example/packages/simple';
  const note = 'names a package registry of the PC that made it: `pyproject.toml`';
  const names = (file: string, url = mirror): string => `echo 'url = "${url}"' > ${file}`;
  beforeEach(() => {
    vi.stubEnv('UV_DEFAULT_INDEX', mirror);
    pc.personPushes({ 'uv.lock': '' });
  });

  test('gets one question, and then a note', async () => {
    const { published, countRuns } = start(names('pyproject.toml'));
    await published();
    expect([await countRuns(), body()]).toEqual([2, expect.stringContaining(note)]);
  });

  test('gets no note once the agent has removed it', async () => {
    const { published } = start(names('pyproject.toml'), 'echo > pyproject.toml');
    await published();
    expect(body()).not.toContain('registry');
  });

  test('is refused if only a lock file still names it', async () => {
    const { reports } = start(`${names('pyproject.toml')}; ${names('uv.lock')}`, 'echo > pyproject.toml');
    expect((await reports.wait('failed')).reason).toMatch(/own package registry in `uv.lock`/);
  });

  test('gets no second question if the agent moves it from a lock file into the settings', async () => {
    const { published, countRuns } = start(
      `echo '# more' > pyproject.toml; ${names('uv.lock')}`,
      names('pyproject.toml'),
    );
    await published();
    expect([await countRuns(), body()]).toEqual([2, expect.stringContaining(note)]);
  });

  test.each([
    ['the repository names it already', { 'old.toml': mirror }, mirror],
    ['the change names another address on its host', { 'old.toml': '' }, 'https://git.example/acme/shop'],
  ])('gets no question if %s', async (_, files, url) => {
    pc.personPushes(files);
    const { published, countRuns } = start(names('pyproject.toml', url));
    await published();
    expect([await countRuns(), body()]).toEqual([1, expect.not.stringContaining('registry')]);
  });
});
