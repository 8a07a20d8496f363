// @module-tag slow
// @module-tag promise (a change that any PC's test command rejects is not verified)

import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { AgentRunnerOptions } from '../../../src/agents/context/runner-options.ts';
import type { Job } from '../../../src/protocol/agent.ts';
import type { SharedSettings } from '../../../src/protocol/mesh/shared-settings.ts';
import type { TaskBody } from '../../../src/protocol/record.ts';
import { shortPeerId } from '../../../src/protocol/values/short-ids.ts';
import { documentOf } from '../../daemon/settings/documents.ts';
import { barePath } from '../../project/support.ts';
import { peerIdOf } from '../../sim/world.ts';
import { jobFor, savedWork } from '../support.ts';
import { useVerify } from './support.ts';

const { pc } = useVerify();

const tap = (...lines: readonly string[]): string =>
  [`1..${lines.length}`, ...lines].map((one) => `echo '${one}'`).join('\n');
const [explains, breaksOrder, breaksTests] = ['echo "# a remark" >> cart', 'echo 6 > cart', 'echo 5 x > cart'];

beforeEach(() => {
  pc.personPushes({
    Makefile: '.PHONY: test\ntest:\n\t@sh test.sh\n',
    'test.sh': `grep -q x cart && exit 1\n${tap('ok 1 - adds')}`,
    'order.sh': 'grep -q 5 cart',
    cart: '5\n',
  });
});

/** Work in a folder never waits, so these tasks name the repository by its URL. */
const taskOnServer = (changes: Partial<TaskBody> = {}) =>
  pc.task({ repository: { type: 'git', url: pc.origin }, ...changes });

type Options = Partial<AgentRunnerOptions>;

const withOwn = (command?: string | false): Options => ({
  pcName: 'laptop',
  verify: { commands: command === undefined ? {} : { [pc.origin]: command }, maxFixes: 0 },
});

/** Each command is the `verify` of another PC, the first of `desktop`. */
const borrowing = (...commands: readonly (string | false)[]): Options => ({
  ...withOwn(),
  otherPcs: commands.map((command, index) =>
    documentOf(index === 0 ? 'desktop' : `pc${index}`, { verify: { [pc.origin]: command } }),
  ),
});

async function work(agent: string, options: Options, job: Job = jobFor(taskOnServer())) {
  const attempt = pc.start(agent, job, options);
  const { verified } = await attempt.answered();
  const log = await attempt.log();
  const commands = [...log.matchAll(/\] verifying: (make test|sh order\.sh|true)$/gm)].map(([, command]) => command);
  const details = attempt.reports.of('done')[0]?.resultDetails;
  return {
    verified,
    commands,
    details,
    log,
    report: attempt.reports.of('tested').at(-1)?.report,
    ...pc.forge.pulls.at(-1),
  };
}

describe("another PC's test command", () => {
  it('must pass beside the checks of the repository, once however many PCs have it', async () => {
    const options = borrowing('sh order.sh', 'sh order.sh', 'make test', false);
    const { verified, commands, details } = await work(explains, options);
    expect([verified, commands.toSorted(), details?.settings]).toEqual([true, ['make test', 'sh order.sh'], undefined]);
  });

  it('rejects a bug that the tests of the repository miss', async () => {
    expect(await work(breaksOrder, borrowing('sh order.sh'))).toMatchObject({ verified: false, isDraft: true });
  });

  it('does not replace the tests of the repository', async () => {
    expect(await work(breaksTests, borrowing('true'))).toMatchObject({ verified: false });
  });

  it('verifies a change of a repository in which the peer finds no tests', async () => {
    pc.personPushes({ Makefile: '' });
    expect(await work('echo "int x;" > cart.c', borrowing('sh order.sh'))).toMatchObject({ verified: true });
  });

  it("does not cover a project without tests beside one that the repository's checks test", async () => {
    pc.personPushes({
      'web/package.json': '{"name": "web"}',
      'api/package.json': '{"scripts": {"test": "node --test"}}',
    });
    pc.personPushes({ 'api/a.test.js': 'require("node:test")("adds", () => {});', Makefile: '' });
    const { body } = await work('echo "1;" | tee web/a.js > api/a.js', borrowing('true'));
    expect(body).toContain('no tests were found for `web/a.js`');
  });

  it("gives way to this PC's own command, and to that of the task", async () => {
    const own = await work(breaksOrder, { ...borrowing('sh order.sh'), ...withOwn('true') });
    const job = jobFor(taskOnServer({ verify: 'true', title: 'Another task' }));
    const ofTask = await work(breaksOrder, borrowing('sh order.sh'), job);
    expect([own, ofTask]).toMatchObject(Array(2).fill({ verified: true, commands: ['true'] }));
  });

  it('that cannot run here asks for its author, and the result names that PC before any other way out', async () => {
    const { verified, report, body, log, isDraft } = await work(explains, borrowing('only-on-desktop --all'));
    expect([verified, isDraft, report]).toMatchObject([
      false,
      true,
      { commands: { awaited: { author: documentOf('desktop').peer } } },
    ]);
    expect(log).toMatch(
      /the test command of desktop, gave no result on laptop, because `only-on-desktop` is missing there\..*Switch on or resume desktop\..*`peer retry` for this task.*`peer remove desktop`.*`peer config set verify COMMAND --repo \S+` on laptop/s,
    );
    expect(body).toContain('Not tested yet: it waits for another PC to run `only-on-desktop --all`.');
    expect(body?.replaceAll('only-on-desktop', '')).not.toMatch(/desktop|laptop|fail/i);
  });

  it('waits for its author if a variable that it reads is missing here, although it would pass', async () => {
    const { verified, report, log } = await work(explains, borrowing('API_KEY=$SHOP_KEY sh order.sh'));
    expect([verified, report?.needsAuthor]).toEqual([false, true]);
    expect(log).toContain('gave no result on laptop, because the variable `SHOP_KEY` is not set there.');
  });

  it('runs if its variables are set', async () => {
    expect(await work(explains, borrowing('CACHE=$HOME MODE=$CI sh order.sh'))).toMatchObject({ verified: true });
  });

  it('does not wait if a check blames the change', async () => {
    const { verified, details, body } = await work(breaksTests, borrowing('only-on-desktop'));
    expect([verified, details?.settings?.awaited, body]).toEqual([
      false,
      undefined,
      expect.stringContaining('Not ready'),
    ]);
  });

  it('does not wait for an author without a sandbox, and the result says why', async () => {
    const job = { ...jobFor(taskOnServer()), unsandboxedPcs: [documentOf('desktop').peer] };
    const { verified, details, body, report } = await work(explains, borrowing('only-on-desktop'), job);
    expect([verified, details?.settings?.awaited, report?.commands?.awaited]).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
    expect(body).toContain('Work from a sandbox does not go to that PC, which has none.');
  });

  it('is named in a note if an own command has replaced it, unless both are the same', async () => {
    const other = await work(explains, { ...borrowing('sh order.sh'), ...withOwn('true') });
    const job = jobFor(taskOnServer({ title: 'Another task' }));
    const same = await work(explains, { ...borrowing('true'), ...withOwn('true') }, job);
    expect(other.log).toContain(
      '`sh order.sh`, the test command of desktop, did not run, because the setting `verify` on laptop',
    );
    expect([other.verified, same.details?.settings]).toEqual([true, undefined]);
  });

  it('stands in for tests of the repository that cannot start, and the work stays here', async () => {
    pc.personPushes({ 'test.sh': 'echo no database; exit 1' });
    const { verified, body, report } = await work('echo "int x;" > cart.c', borrowing('sh order.sh'));
    expect([verified, report?.pending]).toEqual([true, []]);
    expect(body).toMatch(/`make test`.*without the change too/);
  });

  it('does not stand in for tests that the change keeps from starting', async () => {
    expect(await work('echo "exit 1" > test.sh', borrowing('sh order.sh'))).toMatchObject({ verified: false });
  });

  it('does not stand in for a test script that the change points to a missing program', async () => {
    pc.personPushes({ Makefile: '', 'package.json': '{"scripts": {"test": "sh test.sh"}}' });
    const { verified } = await work('sed -i "s/sh test/no-such-program test/" package.json', borrowing('sh order.sh'));
    expect(verified).toBe(false);
  });

  describe('beside tests whose program this PC lacks', () => {
    const project = { 'api/mix.exs': '', 'api/test/a_test.exs': '' };

    beforeEach(() => {
      pc.personPushes({ Makefile: '', 'api/test/helper.txt': '' });
      vi.stubEnv('PATH', barePath(pc.folder));
      return () => vi.unstubAllEnvs();
    });

    it('stands in for them if the base commit needs the program too', async () => {
      pc.personPushes(project);
      expect(await work('echo 1 > api/a.ex', borrowing('sh order.sh'))).toMatchObject({ verified: true });
    });

    it('does not stand in for them if only the change needs the program', async () => {
      const agent = `: > ${Object.keys(project).join(' > ')}; echo 1 > api/a.ex`;
      expect((await work(agent, borrowing('sh order.sh'))).verified).not.toBe(true);
    });
  });

  it('does not make work in a folder wait, and that work is not verified', async () => {
    const { verified, details, body } = await work(explains, borrowing('only-on-desktop'), jobFor(pc.task()));
    expect([verified, details?.settings?.awaited]).toEqual([undefined, undefined]);
    expect(body).toContain('No other PC can test work in a folder.');
  });

  describe('beside a change that removes a test', () => {
    const removesTest = `echo "${tap('ok 1 - adds')}" > tests/a.test.sh`;

    beforeEach(() => {
      pc.personPushes({ 'test.sh': 'sh tests/a.test.sh', 'tests/a.test.sh': tap('ok 1 - adds', 'ok 2 - pays') });
    });

    it.each(['only-on-desktop', 'test -e .env'])('makes it wait for `%s` too, and keeps the count', async (command) => {
      const { isDraft, body, details, report } = await work(removesTest, borrowing(command));
      expect([isDraft, details?.passingTests, report?.pending]).toEqual([true, { before: 2, after: 1 }, []]);
      expect(details?.settings?.awaited).toMatchObject([{ command }]);
      expect(body).toMatch(/it waits for another PC.*1 test passes, instead of 2.*accepts the loss/s);
    });

    it('does not make it wait if no person could accept the loss', async () => {
      const { details, body } = await work(
        `echo "${tap('ok 1 - adds')}" > run; sed -i s/test.sh/run/ Makefile`,
        borrowing('only-on-desktop'),
      );
      expect([details?.passingTests, details?.settings?.awaited]).toEqual([{ before: 2, after: 1 }, undefined]);
      expect(body).not.toContain('accepts the loss');
    });
  });

  it('is offered as the way out if tests of the repository run, and fail without the change too', async () => {
    pc.personPushes({ 'test.sh': `${tap('ok 1 - adds', 'not ok 2 - pays')}\nexit 1` });
    const { verified, body } = await work(explains, borrowing('sh order.sh'));
    expect([verified, body]).toEqual([
      false,
      expect.stringContaining("run `peer config set verify 'sh order.sh' --repo"),
    ]);
  });
});

describe('saved work that has passed', () => {
  async function save(agent: string, options: Options): Promise<Job> {
    const first = pc.start(agent, jobFor(taskOnServer()), options);
    await first.reports.wait('ready');
    await first.agents.close();
    return { ...first.job, attempt: 2, saved: savedWork(first.job.task, first.reports.lastCheckpoint) };
  }

  it('is tested again by a PC with other test commands', async () => {
    const job = await save(breaksOrder, withOwn());
    expect(await work('exit 1', withOwn('sh order.sh'), job)).toMatchObject({ verified: false });
  });

  it.each([
    ['tower', shortPeerId(peerIdOf('laptop'))],
    ['laptop', undefined],
  ])('names the PC that has tested it, if %s publishes it', async (publisher, tester) => {
    const job = await save(explains, { ...withOwn(), pcId: peerIdOf('laptop') });
    const attempt = pc.start('exit 1', job, { ...withOwn(), pcId: peerIdOf(publisher) });
    expect((await attempt.answered()).tester).toBe(tester);
  });

  it('is published without another run by a PC with the same command', async () => {
    const job = await save(explains, withOwn('sh order.sh'));
    expect(await work('exit 1', withOwn('sh order.sh'), job)).toMatchObject({ verified: true, commands: [] });
  });
});

describe('a file that only another PC lends', () => {
  const lending = (): Options => {
    const lend: SharedSettings['lend'] = { [pc.origin]: ['.env'] };
    return { ...withOwn(), otherPcs: [documentOf('desktop', { lend })] };
  };

  it('is named in the result if a test is skipped', async () => {
    pc.personPushes({ 'test.sh': tap('ok 1 - adds', 'ok 2 - pays # SKIP no .env') });
    const { verified, body, details } = await work(explains, lending());
    expect([verified, details?.settings]).toEqual([
      true,
      { pc: 'laptop', unlent: { paths: ['.env'], from: 'desktop' } },
    ]);
    expect(body).toContain('The checks ran without `.env`, which another PC lends. `make test` skipped 1 test.');
  });

  describe('beside the test command of that PC', () => {
    const lendingAuthor = (): Options => {
      const settings = { verify: { [pc.origin]: 'sh live.sh' }, lend: { [pc.origin]: ['.env'] } };
      return { ...withOwn(), otherPcs: [documentOf('desktop', settings)] };
    };
    const skips = { 'live.sh': tap('ok 1 - adds', 'ok 2 - pays # SKIP no .env') };

    it('makes the work wait for that very PC if the command skips a test', async () => {
      pc.personPushes(skips);
      const { verified, details, report } = await work(explains, lendingAuthor());
      expect([verified, report?.needsAuthor]).toEqual([false, true]);
      expect(details?.settings?.awaited).toMatchObject([{ from: 'desktop', cause: { code: 'skipped-tests' } }]);
    });

    it('leaves the work unverified if it may not wait for that PC', async () => {
      pc.personPushes(skips);
      const job = { ...jobFor(taskOnServer()), unsandboxedPcs: [documentOf('desktop').peer] };
      const { verified, body } = await work(explains, lendingAuthor(), job);
      expect([verified, body]).toEqual([undefined, expect.stringContaining('`sh live.sh` skips tests')]);
    });

    it('holds nothing back if the command skips no test', async () => {
      pc.personPushes({ 'live.sh': tap('ok 1 - adds') });
      expect(await work(explains, lendingAuthor())).toMatchObject({ verified: true });
    });

    it('is not assumed if that PC lends nothing', async () => {
      pc.personPushes(skips);
      expect(await work(explains, borrowing('sh live.sh'))).toMatchObject({ verified: true });
    });
  });

  it('is not named if all tests pass', async () => {
    expect((await work(explains, lending())).body).not.toContain('.env');
  });
});

it('an attempt reads the settings when it starts, and keeps them', async () => {
  const liveSettings = {
    current: withOwn('false'),
    async update() {
      this.current = withOwn('true');
      setImmediate(() => Object.assign(this, { current: withOwn('sh order.sh') }));
    },
  };
  expect(await work(breaksOrder, { liveSettings })).toMatchObject({ verified: true });
});
