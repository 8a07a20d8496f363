import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { git } from '../../support/git/repository.ts';
import { GiteaRepository } from '../../support/gitea/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import { Mesh, type PeerProcess, type TaskJson } from '../../support/mesh.ts';
import { waitFor } from '../../support/wait.ts';

/** No file may have it beforehand. The sandbox shows the peer's packages, among which the runner caches this file. */
const secret = `only-in-the-api-${process.pid}`;
const apiFiles = {
  'package.json': '{"name":"api","version":"1.0.0"}',
  'index.js': `exports.rate = 19; // ${secret}\n`,
};
const webFiles = (api: GiteaRepository) => ({
  '.gitignore': 'node_modules\n',
  'package.json': JSON.stringify({
    name: 'web',
    scripts: { test: 'node --test test.js' },
    dependencies: { api: `file:../${api.name}` },
  }),
  'test.js': "require('node:test')('rate', () => require('node:assert').equal(require('api').rate, 19));\n",
});

/**
 * Lists the files in which the agent can read a text, and then prints 1 if its environment has the text, or else 0. The
 * text comes in two halves, so that the command itself is no match.
 */
const search = (text: string): string => {
  const middle = Math.floor(text.length / 2);
  const print = `printf %s%s '${text.slice(0, middle)}' '${text.slice(middle)}'`;
  const inFiles = `${print} | grep -rlsF -f - /code /tmp /etc "$HOME" "$PEER_SESSION_DIR"`;
  return `{ ${inFiles}; case "$(env)" in *"$(${print})"*) echo 1 ;; *) echo 0 ;; esac; }`;
};

/** The agent runs the line of its prompt that begins with `Run:`. After a question, it runs the answer's. */
const agentArgs = ['--command', `eval "$(sed -n 's/.*Run: //p' | tail -n 1)"`];

describe.skipIf(lacksGitea)(onGitea('--with'), () => {
  const gitea = useGitea();
  const createPair = async () => {
    const api = await GiteaRepository.create(gitea, apiFiles, { private: true });
    return { api, web: await GiteaRepository.create(gitea, webFiles(api), { private: true }) };
  };
  const start = async (mesh: Mesh, sandbox: string): Promise<PeerProcess> => {
    const HOME = join(mesh.folder, 'home');
    mkdirSync(HOME);
    const peer = mesh.add({ name: 'alpha', args: [...agentArgs, '--sandbox', sandbox] }, { ...gitea.envOf(), HOME });
    await peer.start();
    return peer;
  };
  const submit = async (peer: PeerProcess, { slug }: GiteaRepository, line: string, ...flags: string[]) =>
    (await peer.json<TaskJson>(['submit', '--repo', slug, '--prompt', `Work\n\nRun: ${line}`, ...flags])).id;
  const failed = (peer: PeerProcess, id: string) =>
    peer.taskWhere(id, 'the task has ended', ({ state }) => state === 'failed' || state === 'done');
  const setPrivate = ({ path }: GiteaRepository, isPrivate: boolean) =>
    gitea.ann.send('PATCH', path, { private: isPrivate });

  it.for(['require', 'off'])('keeps changes to the copy from the checks, with the sandbox: %s', async (sandbox) => {
    const { api, web } = await createPair();
    await using mesh = Mesh.empty();
    const peer = await start(mesh, sandbox);
    const line = `cp ../${api.name}/index.js seen.txt; echo 'exports.rate = 0' > ../${api.name}/index.js`;
    for (const version of [secret, secret, 'moved']) {
      const commit = version === 'moved' && (await api.commit('main', 'index.js', 'exports.rate = 19; // moved\n'));
      const { result } = await peer.done(await submit(peer, web, line, '--with', api.slug));
      expect(result?.verified).toBe(true);
      expect(await web.fileAt(result?.commit ?? '', 'seen.txt')).toContain(version);
      if (commit)
        expect((await web.pull(result?.pullRequest?.number ?? 0)).body).toContain(
          `Other repository: \`${api.slug}\` at ${commit.slice(0, 10)}.`,
        );
    }
  });

  it('shows the agent no token, and nothing of the repository after --no-with', async () => {
    const { api, web } = await createPair();
    await using mesh = Mesh.empty();
    const peer = await start(mesh, 'require');
    const watched = await peer.cli(['watch', '--repo', web.slug, '--with', api.url]);
    expect(watched.stdout, watched.stderr).toContain(`may also read ${api.slug}`);
    const { token } = gitea.bot;
    const searches = [token, btoa(`x-access-token:${token}`), secret].map(search);
    const first = await peer.done(await submit(peer, web, `{ ${searches.join('; ')}; } > .found; mv .found found.txt`));
    expect(await web.fileAt(first.result?.commit ?? '', 'found.txt')).toBe(`0\n0\n/code/${api.name}/index.js\n0\n`);

    const places = 'copied.js "$PEER_SESSION_DIR" "$HOME/.npm/_cacache"';
    const copy = `mkdir -p "$HOME/.npm/_cacache"; for to in ${places}; do cp ../${api.name}/index.js "$to"; done`;
    const asking = await submit(peer, web, `${copy}; echo 'Go on?'; exit 10`);
    expect((await failed(peer, asking)).question).toContain('Go on?');
    await peer.json(['watch', '--repo', web.slug, '--no-with']);
    const answer = `Run: { ${search(secret)}; ls ..; git ls-remote ${api.url} 2> /dev/null; } > .found; mv .found found.txt`;
    const { result } = await peer.done((await peer.json<TaskJson>(['answer', asking, answer])).id);
    expect(await web.fileAt(result?.commit ?? '', 'found.txt')).toBe(`0\n${web.name}\n`);
    expect((await web.pull(result?.pullRequest?.number ?? 0)).body).toContain(`add \`--with ${api.slug}\``);
  });

  it('publishes nothing while the repository is public, and keeps the work', async () => {
    const { api, web } = await createPair();
    await using mesh = Mesh.empty();
    const peer = await start(mesh, 'off');
    const [started, gate] = [join(mesh.folder, 'started'), join(mesh.folder, 'gate')];
    const line = `mkdir ${started} || exit 1; echo work > work.txt; until [ -e ${gate} ]; do sleep 0.1; done`;
    const id = await submit(peer, web, line, '--with', api.slug);
    await waitFor('the agent', async () => (await peer.cli(['logs', id])).stdout.includes('the agent has started'));
    await setPrivate(web, false);
    mkdirSync(gate);
    expect((await failed(peer, id)).reason).toContain(`${api.slug} is private and ${web.slug} is public`);
    expect(await web.pulls()).toEqual([]);

    await setPrivate(web, true);
    const { result } = await peer.done((await peer.json<TaskJson>(['retry', id])).id);
    expect(await web.fileAt(result?.commit ?? '', 'work.txt')).toBe('work\n');
  });

  it('refuses bad input before an agent starts', async () => {
    const { api, web } = await createPair();
    const open = await GiteaRepository.create(gitea);
    await gitea.bot.post(`${api.path}/forks`, {});
    await gitea.ann.post('/orgs', { username: 'staff', visibility: 'limited' });
    await gitea.ann.post('/orgs/staff/repos', { name: 'notes' });
    await using mesh = Mesh.empty();
    const peer = await start(mesh, 'off');
    const cases = [
      [web, 'acme/missing', 'acme/missing, which does not exist'],
      [web, web.slug, 'the repository that the agent works in'],
      [web, 'a/a,a/b,a/c,a/d,a/e', 'list at most 4'],
      [web, `${api.slug},mesh-bot/${api.name}`, `would both be in the folder ../${api.name}`],
      [web, 'https://example.test/acme/api', `needs a repository on ${gitea.url}`],
      [open, api.slug, `${api.slug} is private and ${open.slug} is public`],
      [open, 'staff/notes', 'staff/notes is private'],
    ] as const;
    for (const [{ slug }, others, message] of cases) {
      for (const command of [['watch'], ['submit', '--prompt', 'Work']]) {
        const { code, stderr } = await peer.cli([...command, '--repo', slug, '--with', others]);
        expect(stderr).toContain(message);
        expect(code).not.toBe(0);
      }
    }
    await peer.json(['watch', '--repo', web.slug]);
    const { stderr } = await peer.cli(['submit', '--prompt', 'Work', '--repo', web.slug, '--with', api.slug]);
    expect(stderr).toContain(`peer watch --repo ${web.slug} --with ${api.slug}`);
    expect((await peer.status()).tasks).toEqual([]);
  });

  it('skips a private submodule of a public repository, and says so', async () => {
    const [api, library] = [(await createPair()).api, await GiteaRepository.create(gitea)];
    const open = await GiteaRepository.create(gitea);
    const clone = open.clone();
    for (const [path, { url }] of Object.entries({ api, library })) {
      const header = `http.extraHeader=Authorization: token ${gitea.bob.token}`;
      git(clone, '-c', header, 'submodule', '--quiet', 'add', url, path);
    }
    git(clone, 'commit', '--quiet', '--message', 'Add submodules');
    git(clone, 'push', '--quiet');
    await using mesh = Mesh.empty();
    const peer = await start(mesh, 'off');
    const { id, result } = await peer.done(await submit(peer, open, 'ls api/* library/* > seen.txt; true'));
    expect(await open.fileAt(result?.commit ?? '', 'seen.txt')).toBe('library/greeting.txt\n');
    expect((await peer.cli(['logs', id])).stdout).toContain('the submodule api is skipped: it is private');
  });

  it('lets the doctor advise --with, and try it', async () => {
    const { api, web } = await createPair();
    await using mesh = Mesh.empty();
    const peer = mesh.add({ name: 'alpha' }, gitea.envOf());
    const without = await peer.cli(['doctor', '--repo', web.slug, '--json']);
    expect(without.stdout).toContain(`add \`--with ${api.slug}\``);
    expect(without.stdout).not.toContain('compare with');
    const { code, stdout } = await peer.cli(['doctor', '--repo', web.slug, '--with', api.slug, '--json']);
    expect(stdout).toMatch(new RegExp(`${api.slug} at \\w{10}, in ../${api.name}.*would be verified`));
    expect(code).toBe(0);
  });
});
