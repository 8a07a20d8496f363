import { setTimeout as delay } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { git } from '../../support/git/repository.ts';
import { releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { waitFor } from '../../support/wait.ts';
import { Scene, slug } from '../support.ts';
import { examples, Webhooks } from '../webhooks.ts';

it.skipIf(whyNotReleased !== null)(
  whyNotReleased ?? 'an update merges nothing that release 0.2.0 has refused or was waiting with',
  async () => {
    const webhooks = await Webhooks.create();
    const starts = webhooks.starts().slice(0, 1);
    let ageMs = 0;
    await using scene = await Scene.start(
      starts.map((start) => ({ ...start, program: releasedProgram('0.2.0') })),
      'cat > /dev/null; echo "I cannot repair this."',
      { requiredChecks: [], now: () => Date.now() - ageMs },
    );
    const [{ github }, alpha] = [scene, scene.peer('alpha')];
    const ci = github.discussion();
    const answersOn = (pull: number) => github.comments(pull).filter(({ body }) => body.includes('has not merged'));
    const stateOf = (pull: number) => github.pulls().find(({ number }) => number === pull)?.state;
    /** Any webhook about a pull request makes the PC poll. */
    const until = (what: string, condition: () => boolean) =>
      waitFor(
        what,
        () => webhooks.send('alpha', examples['check_suite completed']).then(condition),
        () => github.pulls().map(({ number, head, state }) => [head, state, github.comments(number)]),
      );
    const open = (branch: string, report: (commit: string) => void = () => {}): number => {
      git(scene.bare, 'branch', branch, 'main');
      report(scene.push(branch, `${branch}.txt`, 'New.\n'));
      const number = github.openPull({ title: branch, head: branch, base: 'main' });
      github.pulls();
      return number;
    };
    const endRun = (
      commit: string,
      id: number,
      event: 'pull_request' | 'pull_request_review',
      conclusion: 'success' | 'failure' | 'cancelled' | 'action_required',
    ) => ci.workflowRun(commit, { id, event, status: 'completed', conclusion });
    await alpha.json(['watch', '--repo', slug]);

    ageMs = 60_000;
    const waiting = [
      open('review-run', (commit) => endRun(commit, 1, 'pull_request_review', 'action_required')),
      open('unapproved-run', (commit) => endRun(commit, 2, 'pull_request', 'action_required')),
      open('newer-twin', (commit) => {
        endRun(commit, 3, 'pull_request', 'success');
        endRun(commit, 4, 'pull_request', 'cancelled');
      }),
    ];
    const [objected, byStranger, control] = [open('objected'), open('by-stranger'), open('control')];
    ageMs = 0;
    // GitHub's times have whole seconds.
    await delay(1_000);
    for (const pull of [...waiting, objected]) github.comment(pull, 'acme', '/peer merge');
    const objection = github.comment(objected, 'acme', 'Wait.');
    github.comment(byStranger, 'eve', '/peer merge');
    const refused = [...waiting, objected];
    await until('the refusals', () => refused.every((pull) => answersOn(pull).length === 1));
    for (const pull of waiting) github.comment(pull, 'acme', '/peer merge');
    await until('the second refusals', () => waiting.every((pull) => answersOn(pull).length === 2));
    expect(github.reactions()).toContain(`confused on a comment on #${byStranger} by mesh-bot`);

    await alpha.update();
    github.removeComment(objection);
    github.setAccess('eve', 'write');
    await alpha.update();
    github.comment(control, 'acme', '/peer merge');
    // Older pull requests have their turn first.
    await until('a new approval has merged', () => stateOf(control) === 'merged');
    expect([...refused, byStranger].map(stateOf)).toEqual(['open', 'open', 'open', 'open', 'open']);

    github.comment(waiting[0] ?? 0, 'acme', '/peer merge');
    await until('the new rules apply to a new approval', () => stateOf(waiting[0] ?? 0) === 'merged');
    expect(github.violations()).toEqual([]);
  },
);
