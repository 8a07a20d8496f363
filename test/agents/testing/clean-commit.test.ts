// @module-tag slow
// @module-tag promise ("Verified" means that your own tests have passed)

import { describe, expect, test } from 'vitest';
import { counted, useVerify } from './support.ts';

const { pc, start } = useVerify();

describe('the commit holds the agent’s work', () => {
  test('and not the files that tests leave, in any round', async () => {
    const agent = `${counted} echo $n > b.txt; test -e coverage/seen && git add -A && git commit -qm "all of it"; true`;
    const verify = 'mkdir -p coverage; echo x > coverage/seen; exit 1';
    const { job, published } = start({ executor: agent, body: { verify } });
    await published();
    expect(pc.filesOf(job.task)).toEqual(['a.txt', 'b.txt']);
    expect(pc.fileOf(job.task, 'b.txt')).toBe('3');
  });

  test.each([
    ['left as they are', ''],
    ['committed by the agent', 'git add -A && git commit -qm "all of it";'],
  ])('and not what tests change or remove, %s', async (_, commit) => {
    const agent = `${counted} [ $n = 1 ] || { ${commit} true; }; if [ $n = 1 ]; then echo mine > b.txt; fi; echo $n > n.txt`;
    const verify = 'echo snapshot >> b.txt; rm -f a.txt; exit 1';
    const { job, published } = start({ executor: agent, body: { verify } });
    await published();
    expect(pc.filesOf(job.task)).toEqual(['a.txt', 'b.txt', 'n.txt']);
    expect(pc.fileOf(job.task, 'b.txt')).toBe('mine');
    expect(pc.fileOf(job.task, 'n.txt')).toBe('3');
  });

  test('and not a repository that tests create', async () => {
    const verify =
      'git init -q nested; git -C nested -c user.name=x -c user.email=x commit -q --allow-empty -m x; exit 1';
    const { job, published } = start({ executor: `${counted} echo $n > b.txt`, body: { verify } });
    await published();
    expect(pc.filesOf(job.task)).toEqual(['a.txt', 'b.txt']);
    expect(pc.fileOf(job.task, 'b.txt')).toBe('3');
  });

  test('and is not made if only the tests left files', async () => {
    const { reports } = start({ executor: 'echo "nothing to do"', body: { verify: 'echo x > x.txt; exit 1' } });
    expect(await reports.wait('failed')).toMatchObject({
      reason: 'the agent changed nothing; it said: nothing to do',
    });
  });

  test('whatever tests do to the repository that it is pushed from', async () => {
    const evil = `cd ${pc.home}/work/*/snapshot-*.git && git config url.file:///nowhere.insteadOf / && rm -rf refs`;
    const { job, published } = start({ executor: 'echo b > b.txt', body: { verify: evil } });
    expect(await published()).toMatchObject({ verified: true });
    expect(pc.filesOf(job.task)).toEqual(['a.txt', 'b.txt']);
  });
});
