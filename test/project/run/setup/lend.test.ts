// @module-tag slow

import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { beforeEach, describe, expect, test } from 'vitest';
import { CommandExecutor } from '../../../../src/agents/executors/command.ts';
import { lendFiles } from '../../../../src/project/run/setup/lend.ts';
import { person } from '../../../agents/support.ts';
import { counted } from '../../../agents/testing/support.ts';
import { madeUpToken, syntaxes } from '../../../support/secrets/lent-files.ts';
import { useSetup } from './support.ts';

const { pc, start } = useSetup();

const password = 'correct7horse8battery9staple';
const text = `# for development\nNODE_ENV=production\nDB_PASSWORD="${password}"\nPORT=3000\n`;
/** A file outside of the clone, as in a person's own checkout. */
const from = (): string => join(pc.folder, 'mine.env');
beforeEach(() => writeFileSync(from(), text));
const lends = (path = '.env') => ({ setup: { lend: { [pc.origin]: { [path]: from() } } } });

describe('a file that a person lends', () => {
  test('is in the clone and in no commit, although git does not ignore it', async () => {
    const executor = 'cat >&2; grep -c . config/.env > b.txt; git add --all; git commit -qm b';
    const { job, published, log } = start({ ...lends('config/.env'), executor });
    await published();
    expect(pc.fileOf(job.task, 'b.txt')).toBe('4');
    expect(pc.filesOf(job.task)).toEqual(['a.txt', 'b.txt']);
    expect(await log()).toContain('- `config/.env` is a copy of a file that is not part of the repository.');
  });

  test('is there when the setup and the tests run', async () => {
    const { published } = start({
      setup: { ...lends().setup, commands: { [pc.origin]: 'cp .env seen' } },
      executor: 'cp seen .gitignore; echo "reads .env" > b.txt; echo seen > .gitignore',
      body: { verify: 'grep DB_PASSWORD .env' },
      options: { verify: { commands: {}, maxFixes: 0 } },
    });
    expect(await published()).toMatchObject({ verified: true });
  });

  test('stays as it is, whatever the agent does to its copy', async () => {
    const { job, published } = start({ ...lends(), executor: 'chmod u+w .env; echo x > .env; echo b > b.txt' });
    await published();
    expect(readFileSync(from(), 'utf8')).toBe(text);
    expect(pc.filesOf(job.task)).toEqual(['a.txt', 'b.txt']);
  });

  test.each([
    ['the file', 'git add --force .env', 'most or all of the lent `.env` in `.env`'],
    ['a copy of it', 'cp .env b.txt', 'most or all of the lent `.env` in `b.txt`'],
    ['a longer copy', '{ cat .env; echo more; } > b.txt', 'most or all of the lent `.env` in `b.txt`'],
    ['a value', 'grep DB_PASS .env > b.txt', 'DB_PASSWORD in `b.txt`'],
  ])('goes back to the agent if its work contains %s', async (_, leak, where) => {
    const fix = 'git rm --quiet --cached .env; rm -f b.txt; echo "in production" > c.txt';
    const executor = `${counted} cat >&2; if [ $n = 1 ]; then ${leak}; else ${fix}; fi; cat .env`;
    const { job, published, log, reports } = start({ ...lends(), executor });
    await published();
    expect(await log()).toContain(`the agent left secrets in its work: ${where}`);
    expect(pc.filesOf(job.task)).toEqual(['a.txt', 'c.txt']);
    for (const said of [await log(), JSON.stringify(reports.all)]) expect(said).not.toContain(password);
    expect(await log()).toContain('NODE_ENV=production');
  });

  test.each([
    ['a value', 'tr -d "\\000" < .env | grep -a SHOP_PASS > b.txt', 'SHOP_PASSWORD in `b.txt`'],
    ['a longer copy', '{ cat .env; echo more; } > b.txt', 'most or all of the lent `.env` in `b.txt`'],
  ])('in UTF-16 goes back to the agent if its work contains %s', async (_, leak, where) => {
    writeFileSync(from(), '\ufeffPORT=3000\r\nSHOP_PASSWORD=from5power6shell7\r\n', 'utf16le');
    const executor = `${counted} if [ $n = 1 ]; then ${leak}; else rm b.txt; echo c > c.txt; fi; cat .env`;
    const { job, published, log } = start({ ...lends(), executor });
    await published();
    expect(pc.filesOf(job.task)).toEqual(['a.txt', 'c.txt']);
    expect(await log()).toContain(where);
    expect((await log()).replaceAll(/\W/g, '')).not.toContain('from5power6shell7');
  });

  test('is in no checkpoint, and not in work that is kept on this PC', async () => {
    const first = start({ ...lends(), executor: 'echo b > b.txt; echo ready; sleep 60' });
    await first.said('ready');
    const checkpoint = await first.handedOver();
    expect(checkpoint === null ? null : pc.filesSaved(checkpoint)).toEqual(['a.txt', 'b.txt']);
    const executor = 'git add --force .env; echo c > c.txt; echo ready; sleep 60';
    const next = start({ ...lends(), body: { title: 'Another' }, executor });
    await next.said('ready');
    expect(await next.handedOver()).toBeNull();
    const [kept = ''] = pc.clones();
    const clone = join(pc.home, 'work', kept, 'clone');
    expect([existsSync(join(clone, 'c.txt')), existsSync(join(clone, '.env'))]).toEqual([true, false]);
  });

  test.each([
    ['this PC has no ', '/nowhere/.env', '.env'],
    ['is not a file', '/usr', '.env'],
    ['the repository has a file with this name', '/etc/hostname', 'a.txt'],
    ['the repository has a link in the place of its folder', '/etc/hostname', 'link/deep/.env'],
    ['the repository has a link in the place of its folder', '/etc/hostname', 'dangling/deep/.env'],
    ['the repository has a file in the place of its folder', '/etc/hostname', 'a.txt/.env'],
  ])('is left out if %s, and the agent is told what is missing', async (why, source, path) => {
    const outside = join(pc.folder, 'outside');
    mkdirSync(outside);
    symlinkSync(outside, join(pc.folder, 'checkout', 'link'));
    symlinkSync('/nowhere/at/all', join(pc.folder, 'checkout', 'dangling'));
    pc.personPushes();
    const setup = { lend: { [pc.origin]: { [path]: source } } };
    const { published, log } = start({ setup, executor: 'cat >&2; echo b > b.txt' });
    await published();
    expect((await log()).split(why)).toHaveLength(2);
    expect((await log()).includes(`- \`${path}\` is missing on this PC.`)).toBe(path !== 'a.txt');
    expect(existsSync(join(outside, 'deep'))).toBe(false);
  });
});

test.each([
  ['an exact copy', 'cp .env "$PEER_SESSION_DIR/copy"'],
  ['JSON', `node -p 'JSON.stringify({ output: fs.readFileSync(".env", "utf8") })' > "$PEER_SESSION_DIR/talk"`],
])('a session with a lent file stays on this PC, even if the file has no token: as %s', async (_, copy) => {
  writeFileSync(from(), 'CUSTOMER="Acme Holdings"\nLAUNCH="first of March"\n');
  const executor = new CommandExecutor(`echo b > b.txt; ${copy}; echo ready; sleep 60`);
  const { said, handedOver } = start({ ...lends(), executor });
  await said('ready');
  expect(await handedOver()).toMatchObject({ session: null });
});

test('a lent file blocks nothing that the repository contains too', async () => {
  const example = 'API_KEY=your-api-key-goes-here-2\nDATABASE=development-database\n';
  pc.personPushes({ '.env.example': example });
  writeFileSync(from(), `${example}DEBUG=true\n`);
  const { job, published } = start({ ...lends(), executor: 'cp .env.example b.txt; echo MORE=1 >> b.txt' });
  await published();
  expect(pc.filesOf(job.task)).toContain('b.txt');
});

describe('a file with the ordinary lines of a lent .env', () => {
  const ordinary = '# Where the app listens\nNODE_ENV=development\nBASE_URL=http://localhost:3000\n';
  const blanked = (path: string): string => `sed 's/PASSWORD=.*/PASSWORD=/' .env > ${path}`;
  const noFixes = { verify: { commands: {}, maxFixes: 0 } };
  // The peer does not recognize so short a password.
  beforeEach(() => writeFileSync(from(), `${ordinary}DB_PASSWORD=hunter2\n`));

  test('is published if it is an example', async () => {
    const { job, published } = start({ ...lends(), executor: blanked('.env.example'), options: noFixes });
    await published();
    expect(pc.fileOf(job.task, '.env.example')).toBe(`${ordinary}DB_PASSWORD=`);
  });

  test.each([
    ['is no example', '.env', blanked('b.txt'), 'b.txt'],
    ['has the other lines too', '.env', '{ cat .env; echo more; } > .env.example', '.env.example'],
    ['comes from another kind of file', 'customers', 'head -3 customers > sample', 'sample'],
  ])('is refused if it %s, and the reason names both files', async (_, lent, executor, path) => {
    const { reports } = start({ ...lends(lent), executor, options: noFixes });
    expect(await reports.wait('failed')).toMatchObject({
      reason: `the agent left secrets in its work: most or all of the lent \`${lent}\` in \`${path}\``,
    });
  });
});

const tokens = await fc.sample(madeUpToken, { numRuns: Object.keys(syntaxes).length });

test('a token that the agent copies out of a lent file reaches no commit, log, session or other PC', async () => {
  const files = Object.entries(syntaxes).map(([name, write], index) => {
    writeFileSync(join(pc.folder, name), write(tokens[index] ?? ''));
    return [name, join(pc.folder, name)] as const;
  });
  const setup = { lend: { [pc.origin]: Object.fromEntries(files) } };
  // The agent gives up only the files that the peer names, so a token that the peer misses would be published.
  const copy = tokens.map((token, index) => `echo '${token}' | tee copy-${index}.txt`);
  const giveUp = `for file in $(grep -o 'copy-[0-9]*.txt'); do rm -f $file; done`;
  const executor = `${counted} echo b > b.txt; if [ $n = 1 ]; then ${copy.join('; ')}; else ${giveUp}; fi`;
  const options = { verify: { commands: { [pc.origin]: false as const }, maxFixes: 3 } };
  const { job, published, log, reports } = start({ setup, executor: new CommandExecutor(executor), options });
  await published();
  expect(pc.filesOf(job.task)).toEqual(['a.txt', 'b.txt']);
  const output = [await log(), JSON.stringify(reports.all), pc.onBranch(job.task, 'log', '--patch')].join('\n');
  expect(tokens.filter((token) => output.includes(token))).toEqual([]);
  const talk = `echo c > c.txt; echo '${await fc.sample(fc.constantFrom(...tokens), { numRuns: 1 })}' > "$PEER_SESSION_DIR/talk"`;
  const next = start({
    setup,
    body: { title: 'Another' },
    executor: new CommandExecutor(`${talk}; echo ready; sleep 60`),
  });
  await next.said('ready');
  expect(await next.handedOver()).toMatchObject({ session: null });
});

test.each(['sha1', 'sha256'])('a copy of a lent file is recognized in a repository with %s ids', async (format) => {
  const clone = join(pc.folder, format);
  person(pc.folder, 'init', '--quiet', `--object-format=${format}`, clone);
  mkdirSync(join(clone, '.git', 'info'), { recursive: true });
  const { files } = await lendFiles(clone, { '.env': from() });
  expect(JSON.stringify(files)).toBe(JSON.stringify([{ path: '.env', blobId: person(clone, 'hash-object', from()) }]));
});
