// @module-tag longest

/** `ordinary-day.txt` is all that the reviewer reads on this day. After `--update`, read it as a tired person would. */
import { setTimeout as delay } from 'node:timers/promises';
import { stripVTControlCharacters } from 'node:util';
import { describe, expect, it } from 'vitest';
import type { Env } from '../../support/cli.ts';
import { GiteaRepository } from '../../support/gitea/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import { Mesh, type PeerProcess } from '../../support/mesh.ts';
import { TerminalRun } from '../../support/system/terminal.ts';
import { waitFor } from '../../support/wait.ts';
import { Scene, slug } from '../support.ts';
import { afternoonChange, agent, brokenTest, morningChanges, shop } from './ordinary-changes.ts';

const titles = [...morningChanges, afternoonChange].map(({ title }) => title);
const morningIssues = morningChanges.map((_, index) => index + 1);
const afternoonIssue = titles.length;

class Reviewer {
  readonly #peer: PeerProcess;
  readonly #repository: string;
  readonly #env: Env;

  constructor(peer: PeerProcess, repository: string, credentials: Env) {
    this.#peer = peer;
    this.#repository = repository;
    this.#env = { ...peer.env, ...credentials, GIT_PAGER: 'cat', NO_COLOR: '1' };
  }

  async #findTask(issue: number) {
    return (await this.#peer.status()).tasks.find(({ key }) => key.endsWith(`#${issue}`));
  }

  #until(what: string, condition: () => Promise<unknown>) {
    const describeState = async () => (await this.#peer.cli(['status'])).stdout;
    return waitFor(what, () => delay(500).then(condition), describeState);
  }

  /** One after the other, so that the pull requests get the same numbers in each run. */
  async ask(issues: readonly number[]): Promise<void> {
    for (const issue of issues) {
      await this.#peer.json(['submit', `${this.#repository}#${issue}`]);
      await this.#until(`the poller has seen the result of #${issue}`, async () => {
        const reason = (await this.#findTask(issue))?.result?.pullRequest?.mergeReason;
        return reason !== undefined && reason !== 'forge-pending' && reason !== 'merging';
      });
    }
  }

  /** Presses the key once for each result of `peer merge`, and returns what the terminal has shown. */
  async walk(count: number, key: 'm' | 's'): Promise<string> {
    await using terminal = new TerminalRun('merge', this.#env, 'echo "exit=$?"');
    const countQuestions = () => terminal.output.split('[q]uit? ').length - 1;
    for (let position = 1; position <= count; position += 1) {
      await waitFor(
        `question ${position}`,
        () => countQuestions() >= position || terminal.output.includes('exit='),
        () => terminal.lines,
      );
      terminal.press(key);
    }
    await waitFor('the end', () => terminal.output.includes('exit=') || countQuestions() > count);
    return stripVTControlCharacters(terminal.output)
      .replaceAll('\r\n', '\n')
      .replaceAll(/^tty=.*\n|^.*\r/gm, '');
  }

  async mergeWithOneKeyEach(issues: readonly number[]): Promise<void> {
    const shown = await this.walk(issues.length, 'm');
    expect(shown.match(/^Approved PR/gm), shown).toHaveLength(issues.length);
    expect(shown).toContain('exit=0');
    for (const issue of issues)
      await this.#until(`#${issue} is merged`, async () => (await this.#findTask(issue))?.status === 'merged');
  }
}

const withoutDiffs = (text: string): string => text.replaceAll(/^diff --git .*?\n\n/gms, '(the diff)\n\n');

/** Removes what differs from run to run, and the markers that no forge shows. */
const normalize = (text: string): string =>
  text
    .replaceAll(/<!--.*?-->\n*/gs, '')
    .replaceAll(/\b[\da-f]{7,40}\b/g, (id) => 'abcdef0123'.repeat(4).slice(0, id.length))
    .replaceAll(/127\.0\.0\.1:\d+/g, 'forge.test')
    .replaceAll(/(?<=[Nn]ode\S* )\d+[\d.]*/g, 'N')
    .replaceAll(/(?<=Output<\/summary>\s+)```.*?```/gs, '(the log)')
    .replaceAll(/^(?:reading the pull request|fetching the diff) …\n/gm, '')
    .replaceAll(/ +$/gm, '');

describe('every change of an ordinary day merges with one key', () => {
  it('on the fake GitHub', async () => {
    await using scene = await Scene.start([{ name: 'alpha' }], agent, {
      isOnFreePlan: true,
      issues: titles.map((title, index) => ({ number: index + 1, title })),
      people: { 'mesh-bot': 'write', anna: 'write' },
      tokens: [{ token: 'token-of-anna', login: 'anna', rights: 'write' }],
    });
    for (const [path, text] of Object.entries(shop)) scene.push('main', path, text);
    const { github } = scene;
    const peer = scene.peer('alpha');
    await peer.json(['watch', '--repo', slug]);
    const reviewer = new Reviewer(peer, slug, { GITHUB_TOKEN: 'token-of-anna' });

    const pages: string[] = [];
    const read = async (issues: readonly number[]): Promise<void> => {
      const listComments = (number: number) =>
        github.comments(number).map(({ body }) => `--- comment on #${number}\n${body}`);
      const isReported = (issue: number) => listComments(issue).some((body) => body.includes('has a result'));
      await waitFor('the comments on the issues', () => issues.every(isReported));
      const rows = (await peer.cli(['status'])).stdout.match(/^(?:Needs you|To review).*(?:\n[\da-f]{8} .*)*/gm) ?? [];
      pages.push(`===== peer status\n${rows.join('\n')}`);
      pages.push(`===== peer merge\n${withoutDiffs(await reviewer.walk(issues.length, 's'))}`);
      for (const issue of issues) {
        const pull = github.pulls().find(({ head }) => head === `peer/issue-${issue}`) ?? expect.unreachable();
        const comments = [...listComments(pull.number), ...listComments(issue)];
        pages.push([`===== #${pull.number}: ${pull.title}`, pull.body, ...comments].join('\n'));
      }
    };

    await reviewer.ask(morningIssues);
    await read(morningIssues);
    await reviewer.mergeWithOneKeyEach(morningIssues);
    scene.push('main', brokenTest.path, brokenTest.text);
    await reviewer.ask([afternoonIssue]);
    await read([afternoonIssue]);
    await reviewer.mergeWithOneKeyEach([afternoonIssue]);

    await expect(normalize(`${pages.join('\n\n')}\n`)).toMatchFileSnapshot('ordinary-day.txt');
    expect(github.violations()).toEqual([]);
  });

  describe.skipIf(lacksGitea)(onGitea('with a real forge'), () => {
    const gitea = useGitea();

    it('and main has them all', async () => {
      const repository = await GiteaRepository.create(gitea, shop);
      for (const title of titles) await repository.openIssue(title);
      await using mesh = await Mesh.start(
        [{ name: 'alpha', args: ['--executor', 'command', '--command', agent] }],
        gitea.envOf(),
      );
      await mesh.peer('alpha').json(['watch', '--repo', repository.slug]);
      const reviewer = new Reviewer(mesh.peer('alpha'), repository.slug, gitea.envOf(gitea.bob));

      await reviewer.ask(morningIssues);
      await reviewer.mergeWithOneKeyEach(morningIssues);
      await repository.commit('main', brokenTest.path, brokenTest.text);
      await reviewer.ask([afternoonIssue]);
      await reviewer.mergeWithOneKeyEach([afternoonIssue]);

      for (const { files } of [...morningChanges, afternoonChange])
        for (const [path, text] of Object.entries(files))
          expect(await repository.fileAt('main', path).catch(() => null)).toBe(text);
    });
  });
});
