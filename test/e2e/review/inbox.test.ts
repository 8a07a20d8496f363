// @module-tag longest

import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { stripVTControlCharacters } from 'node:util';
import { describe, expect, it } from 'vitest';
import type { JsonOutput } from '../../../src/cli/output/json-output.ts';
import { GiteaRepository } from '../../support/gitea/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import { Mesh, type TaskJson } from '../../support/mesh.ts';
import { TerminalRun } from '../../support/system/terminal.ts';
import { waitFor } from '../../support/wait.ts';

const issues = ['colour', 'size', 'planned', 'broken', 'red', 'good1', 'good2', 'good3', 'good4', 'good5'];

/** A person's texts begin with `Say:`, and the agent writes those into the issue's file. */
const agent = `prompt=$(cat); name=$(grep -oE 'work-[a-z0-9]+' "$PEER_TASK_FILE" | head -n 1)
said=$(printf '%s' "$prompt" | grep -oE 'Say: [a-z]+' | sort -u)
if [ -n "$said" ]; then echo "$said" > "$name.txt"; echo 'Done as you said.'; exit; fi
if [ -e "$name.txt" ]; then echo 'I cannot tell why CI fails.'; exit; fi
case "$name $prompt" in
  work-colour*|work-size*) printf 'QUESTION: Which\\033]0;evil\\007 one?\\n' ;;
  *'Plan first'*) echo 'Write one file.' ;;
  work-broken*) for try in 1 2 3 4 5 6 7 8 9 10 11 12; do echo 'make lint'; done; exit 1 ;;
  *) echo "$name" > "$name.txt"; echo "Adds $name." ;;
esac`;

/** It saves a second line, and then waits. */
const editor = 'edit() { echo "Say: lime" >> "$1"; echo editing | cat - /dev/tty; }; edit';

describe.skipIf(lacksGitea)(onGitea('one `peer inbox` on one of two PCs'), () => {
  const gitea = useGitea();

  it('settles questions, a plan, a failure, failing CI and five results, each once', async () => {
    const repository = await GiteaRepository.create(gitea);
    const args = ['--executor', 'command', '--command', agent];
    await using mesh = await Mesh.start(
      ['alpha', 'beta'].map((name) => ({ name, args })),
      gitea.envOf(),
    );
    const [alpha, beta] = [mesh.peer('alpha'), mesh.peer('beta')];
    const numberOf = (name: string): number => issues.indexOf(name) + 1;
    const listRounds = async (name: string): Promise<readonly TaskJson[]> =>
      (await alpha.status()).tasks
        .filter(({ key, duplicateOf }) => key.endsWith(`#${numberOf(name)}`) && duplicateOf === null)
        .toSorted((a, b) => a.round - b.round);
    const until = <T>(what: string, condition: () => Promise<T | false | undefined>) =>
      waitFor<T>(
        what,
        () => delay(500).then(condition),
        async () => (await alpha.cli(['status'])).stdout,
      );
    const whenIdle = () =>
      until('all tasks have ended', async () =>
        (await alpha.status()).tasks.every(({ status }) => status !== 'waiting' && status !== 'working'),
      );

    for (const name of issues) await repository.openIssue(`Do work-${name}`, `The text of ${name}.`);
    const submit = (name: string) =>
      alpha.json(['submit', `${repository.slug}#${numberOf(name)}`, ...(name === 'planned' ? ['--plan'] : [])]);
    await Promise.all(issues.filter((name) => name !== 'size').map(submit));
    // The older question is shown first.
    await until('the first question', async () => (await listRounds('colour'))[0]?.status === 'needs-answer');
    await submit('size');
    await whenIdle();
    const red = (await listRounds('red'))[0]?.result ?? expect.unreachable();
    await repository.setStatus(red.commit ?? '', 'lint', 'failure', { target_url: 'https://ci.test/run/7' });
    await alpha.json(['watch', '--repo', repository.slug]);
    // The mesh's own repair would be one more failure. Without it, the pull request is a result whose CI fails.
    const repair = await until('the repair of CI has failed', async () =>
      (await alpha.status()).tasks.find(({ key, status }) => key.includes(':checks:') && status === 'failed'),
    );
    {
      await using first = new TerminalRun('inbox', { ...alpha.env, ...gitea.envOf(gitea.bob), GIT_PAGER: 'cat' });
      const skipToRepair = (): boolean => {
        const text = stripVTControlCharacters(first.output);
        if (/CI fails +`lint`: https:\/\/ci\.test\/run\/7/.test(text)) return true;
        // Keys that come before an item do nothing.
        if (text.endsWith('[q]uit? ')) first.press('s');
        return false;
      };
      await waitFor('the failed repair names its check', skipToRepair, () => first.lines);
    }
    await alpha.json(['dismiss', repair.id]);
    await until('the failing CI needs a person', async () =>
      (await alpha.json<JsonOutput['inbox']>(['inbox'])).items.some(
        ({ type, name }) => type === 'result' && name.includes('work-red'),
      ),
    );

    const env = { ...alpha.env, ...gitea.envOf(gitea.bob), GIT_PAGER: 'cat', EDITOR: editor };
    await using terminal = new TerminalRun('inbox', env, 'echo "exit=$?"');
    let seenLength = 0;
    /** Waits for the pattern in the new output, and returns that output. */
    const read = async (pattern = /\[q\]uit\? $/): Promise<string> => {
      const readNew = () => stripVTControlCharacters(terminal.output.slice(seenLength)).replaceAll(/\s+/g, ' ');
      const text = await waitFor(
        `${pattern}`,
        () => pattern.test(readNew()) && readNew(),
        () => terminal.lines,
      );
      seenLength = terminal.output.length;
      return text;
    };
    const type = async (key: string, text: string): Promise<void> => {
      terminal.press(key);
      await read(/goes back\. >/);
      terminal.press(text);
    };

    // The editor is interrupted.
    expect(await read()).toMatch(/\[1\/10\] Question in .*work-colour.*The text of colour\..*Which.* one\?/);
    await type('a', 'Say: green\x07');
    await read(/editing/);
    terminal.press('\x03');
    await read(/> Say: green > Say: lime/);
    terminal.press('\r');

    // The other PC answers first.
    expect(await read()).toMatch(/Answered\..*\[2\/10\] Question in .*work-size/);
    await type('a', 'Say: small');
    await beta.json(['answer', `${repository.slug}#${numberOf('size')}`, 'Say: large']);
    await until('the answer has arrived', async () => (await listRounds('size')).length === 2);
    terminal.press('\r');

    const afterConflict = await read();
    expect(afterConflict).toMatch(/Nothing was sent.*Your text is kept.*\[3\/10\] Plan in .*\| Write one file\./);
    terminal.press('y');

    // The peer stops.
    expect(await read()).toMatch(/Approved the plan\..*\[4\/10\] Failure in .*`make lint` \(12 times\)/);
    await type('h', 'Say: pnpm');
    await whenIdle();
    await alpha.end('SIGTERM');
    terminal.press('\r');
    expect(await read()).toMatch(/no peer is running here.*Your text is kept/);
    await alpha.start();
    await mesh.connected();
    await type('h', '\r');

    for (let position = 5; position <= 10; position += 1) {
      const shown = await read();
      expect(shown).toContain(`[${position}/10]`);
      if (!shown.includes('work-red')) terminal.press('m');
      else {
        expect(shown).toMatch(/`lint`: https:\/\/ci\.test\/run\/7.*because CI fails/);
        await type('c', 'Say: fixed\r');
      }
    }
    expect(await read(/exit=\d+/)).toMatch(
      /1 answered, 1 started from a plan, 1 retried, 5 approved, 1 sent back, 1 settled meanwhile\. New meanwhile: .* exit=0/,
    );
    expect(terminal.output).not.toContain('\x1b]0;');

    const good = issues.filter((name) => name.startsWith('good'));
    for (const name of good)
      await until(`${name} is merged`, async () => (await listRounds(name))[0]?.status === 'merged');
    await whenIdle();
    const readResult = async (name: string) => {
      const rounds = await listRounds(name);
      return [rounds.length, await repository.fileAt(rounds.at(-1)?.result?.commit ?? '', `work-${name}.txt`)];
    };
    expect(await Promise.all(issues.slice(0, 5).map(readResult))).toEqual([
      [2, 'Say: green\nSay: lime\n'],
      [2, 'Say: large\n'],
      [2, 'work-planned\n'],
      [2, 'Say: pnpm\n'],
      [2, 'Say: fixed\n'],
    ]);
    const comments = await Promise.all((await repository.pulls()).map(({ number }) => repository.comments(number)));
    expect(comments.flat().flatMap(({ body, user }) => (body === '/peer merge' ? user.login : []))).toEqual(
      good.map(() => gitea.bob.login),
    );

    // The text that came too late is still there.
    const [, path = ''] = /- < (\S+)`/.exec(afterConflict) ?? [];
    expect(readFileSync(path, 'utf8')).toBe('Say: small\n');
  });
});
