// @module-tag slow

import { join } from 'node:path';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { CommandExecutor } from '../../../src/agents/executors/command.ts';
import type { Executor } from '../../../src/agents/executors/executor.ts';
import * as idleCores from '../../../src/base/systems/idle-cores.ts';
import { WarmSetupError } from '../../../src/project/run/setup/installer.ts';
import { StepRunner } from '../../../src/project/run/step.ts';
import type { Job } from '../../../src/protocol/agent.ts';
import type { TaskBody } from '../../../src/protocol/record.ts';
import type { TaskKey } from '../../../src/protocol/values/ids.ts';
import { usePublicHosts } from '../../project/run/setup/public-hosts.ts';
import { useSetup } from '../../project/run/setup/support.ts';
import { job, workflow } from '../../project/support.ts';
import { sandboxesFor, whyNoSandbox } from '../../sandbox/support.ts';
import { GitCalls } from '../../support/git/git-calls.ts';
import { waitFor } from '../../support/wait.ts';
import type { Attempt } from '../pc.ts';
import { person, savedWork } from '../support.ts';

const reason = await whyNoSandbox();
const { pc, start, work, has } = useSetup();
usePublicHosts(() => 'engine');
afterEach(() => void vi.restoreAllMocks());

const project = {
  '.gitignore': 'node_modules\n',
  'package.json': JSON.stringify({ scripts: { test: 'x', postinstall: 'x' }, dependencies: { dep: '*' } }),
  'package-lock.json': '{}',
  'a.js': '',
};
const npm = (postinstall = ':') =>
  `case "$*" in ci) mkdir -p node_modules/dep;; test) echo ok 1;; *generate) sh prepare.sh;; *postinstall) ${postinstall};; esac`;

function recheckOf(head: string, branch: string): Partial<TaskBody> {
  return {
    key: `github:acme/widgets!1:recheck:${head}-0` as TaskKey,
    base: 'main',
    source: { type: 'pull', number: 1, url: 'https://forge.example/1', branch, why: 'checks', threads: [] },
  };
}

/** Lists the commands by the commit that they ran on, because the runs on two commits may overlap. */
function listCommands(log: string): readonly string[] {
  const lines =
    log.match(/(?<=^\[mesh] )(?:[\w ]+, )?(?:setting up: |preparing: |verifying: |the setup downloads from ).*/gm) ??
    [];
  const byPlace = Object.groupBy(lines, (line) => /^[\w ]+, /.exec(line)?.[0] ?? '');
  return Object.keys(byPlace)
    .toSorted()
    .flatMap((place) => byPlace[place] ?? []);
}

describe.for(['sandbox', 'no-sandbox'])('the transcript with %s', (kind) => {
  test('shows how many clones each task makes, and what runs in them', async ({ skip }) => {
    skip(kind === 'sandbox' && reason !== null, 'no sandbox works here');
    vi.stubEnv('HOME', pc.folder);
    // With an idle core, the base commit's count would start before the download, and then start again in another clone.
    vi.spyOn(idleCores, 'createIdleCoresSampler').mockReturnValue(() => 0);
    has('npm', npm());
    using calls = new GitCalls();
    const options = {
      verify: { commands: {}, maxFixes: 0 },
      freeBytes: async () => 100 * 1024 ** 3,
      ...(kind === 'sandbox' && { sandboxes: await sandboxesFor(pc.home) }),
    };
    const begin = (title: string, script: string, body: Partial<TaskBody> = {}, changes: Partial<Job> = {}) => {
      const command: Executor = new CommandExecutor(script);
      const executor: Executor = {
        name: command.name,
        sessionFormat: command.sessionFormat,
        checkUsability: () => command.checkUsability(),
        run: async (context, onEvent) => {
          await waitFor('the end of the baseline run', async () => {
            const log = await attempt.log();
            return (
              log.includes('the agent has started') && log.includes('run has started') === log.includes('run has ended')
            );
          });
          return command.run(context, onEvent);
        },
      };
      const attempt = start({
        executor,
        body: { title, ...body },
        setup: { installTools: false },
        job: changes,
        options,
      });
      return attempt;
    };
    const transcript: string[] = [];
    const record = async (title: string, attempt: Attempt) => {
      const result = await attempt.answered();
      const log = await attempt.log();
      await attempt.agents.close();
      const gitCalls = calls.take();
      const cloneCount = gitCalls.filter((call) => call.includes(' checkout ')).length;
      transcript.push(`# ${title}: ${cloneCount} clones, verified: ${result.verified}`, ...listCommands(log), '');
      return result;
    };

    pc.personPushes(project);
    const { commit, branch } = await record('cold', begin('cold', 'echo 1 > a.js'));
    await record('warm', begin('warm', 'echo 2 > a.js'));
    pc.personPushes({ 'package-lock.json': '{ }' });
    await record('a moved base', begin('moved', 'echo 3 > a.js'));

    const stopped = begin('resumed', 'echo 4 > a.js; echo ready; sleep 600');
    await stopped.said('ready');
    const saved = savedWork(stopped.job.task, await stopped.handedOver());
    await stopped.agents.close();
    calls.take();
    await record('resumed work', begin('resumed', 'echo 5 > b.js', {}, { attempt: 2, saved }));
    await record('a recheck', begin('recheck', 'false', recheckOf(`${commit}`, `${branch}`)));

    const download =
      'file=~/.cache/prisma/engine; [ -s $file ] || curl -sf --create-dirs -o $file http://engines.example.test';
    pc.personPushes({ 'prepare.sh': download, ...workflow({ ci: job(['npm run generate', 'npm test']) }) });
    // An agent's own setup would download the file before any job does.
    await record('a download', begin('download', 'false', recheckOf(`${commit}`, `${branch}`)));
    await expect(transcript.join('\n')).toMatchFileSnapshot(join('transcripts', `${kind}.txt`));
  });
});

test("a change fails if a job's setup rewrites one of its files", async () => {
  has('npm', npm('[ ! -s a.js ] || echo formatted > a.js'));
  pc.personPushes(project);
  const { verified, log } = await work('echo 1 > a.js');
  expect([verified, log]).toEqual([false, expect.stringContaining('`npm ci` has rewritten files')]);
});

test('a job starts again in a fresh clone if one of its steps cannot build on the warm checkout', async () => {
  has('npm', `echo "npm $1"; ${npm()}`);
  pc.personPushes(project);
  await work('echo 1 > a.js');
  vi.spyOn(StepRunner.prototype, 'run').mockRejectedValueOnce(new WarmSetupError());
  const { verified, said, log } = await work('echo agent works; echo 2 > a.js');
  expect([verified, said('agent'), said('npm')]).toEqual([true, ['works'], ['run', 'ci', 'run', 'test']]);
  expect(log).not.toContain('the setup runs again');
});

test("a recheck sets up the job's clone, and not the agent's", async () => {
  has('npm', `echo "npm $1 on $(git branch --show-current)"; ${npm()}`);
  pc.personPushes(project);
  const head = pc.personPushes({ 'a.js': '1' }, 'peer/issue-7');
  person(join(pc.folder, 'checkout'), 'reset', '--quiet', '--hard', 'HEAD~1');
  const attempt = start({ body: recheckOf(head, 'peer/issue-7'), options: { verify: { commands: {}, maxFixes: 0 } } });
  expect((await attempt.answered()).verified).toBe(true);
  expect(new Set((await attempt.log()).match(/(?<=npm \w+ on ).*/g))).toEqual(new Set(['peer/base']));
});
