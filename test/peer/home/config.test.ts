import { mkdir, writeFile } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import { type Config, loadConfig } from '../../../src/peer/home/config.ts';
import type { HomeError } from '../../../src/peer/home/errors.ts';
import { useTemporaryHome } from './temporary.ts';

describe('config.json', () => {
  const temporary = useTemporaryHome();
  const load = async (text: string): Promise<Config> => {
    await writeFile(temporary.home.config, text);
    return loadConfig(temporary.home);
  };

  test('is optional, and so are all its settings', async () => {
    expect(await loadConfig(temporary.home)).toEqual({});
    expect(await load('{}')).toEqual({});
  });

  test('is read with every setting as it was written', async () => {
    const config: Config = {
      name: 'desk',
      specialties: ['backend', 'my-own'],
      capacity: 2,
      executor: 'command',
      command: 'make it so',
      dailyBudgetUsd: 5,
      meshDailyBudgetUsd: 20.5,
      listen: ['/ip4/0.0.0.0/tcp/4001'],
      peers: ['/dns4/desk.lan/tcp/4001'],
      mdns: false,
      verify: { 'acme/widgets': 'make check', 'acme/gears': false },
      setup: { 'acme/widgets': 'npm ci', 'acme/gears': false },
      lend: { 'acme/widgets': { '.env': '~/code/widgets/.env', 'certs/..dev/a b.pem': '/etc/dev.pem' } },
      allowWorkflows: { 'acme/widgets': true },
      review: 'codex',
      maxFixes: 1,
      notify: 'https://example.org/hook?to=me',
      sandbox: 'require',
      allowHosts: ['*', 'example.org', '*.example.org', 'nas.lan:8080', '[fd00::1]:11434', '192.168.1.20'],
    };
    expect(await load(JSON.stringify(config))).toEqual(config);
  });

  test.each([
    ['{"capacity": 1', ':1 is not JSON (the closing } is missing): correct it'],
    ['{"capacity": 1\n"mdns": true}', ':2 is not JSON (a comma is missing before an entry): correct it'],
    ['{"capacity": 1,\n"mdns": true,\n"capacity": 2}', ':3 is not JSON (the same name is there twice): correct it'],
    ['', ' is not JSON (the file is empty): correct it'],
    ['capacity: 1', ':1 is not JSON (write names and texts in straight double quotes'],
    ['[]', ': expected an object of settings such as {"capacity": 2}; correct it'],
    ['{"capacity": 1,\n"mdns": "x"}', ':2: "mdns": "x" is not valid: expected true or false; correct it'],
    ['{"capacity": -1}', ': "capacity": -1 is not valid: expected a whole number from 0 to 1000; correct it'],
    ['{"capacity": "two"}', ': "capacity": "two" is not valid: expected a whole number from 0 to 1000; correct it'],
    [
      '{"name": ""}',
      ': "name": "" is not valid: expected a name of 1 to 100 characters without control or invisible characters',
    ],
    ['{"specialties": 1}', ': "specialties": 1 is not valid: expected a list of 1 to 16 names such as ["backend"'],
    ['{"specialties": []}', ': "specialties": [] is not valid: expected a list of 1 to 16 names'],
    [
      '{"specialties": ["Back End"]}',
      ': "specialties": "back end" is not valid: expected a name of up to 40 lower-case letters, digits',
    ],
    [
      '{"executor": "gpt"}',
      ': "executor": "gpt" is not valid: expected one of auto, claude-code, anthropic, codex, command, acp',
    ],
    [
      '{"notify": "https://example org/"}',
      ': "notify": "https://…/***" is not valid: expected a command line, or an address such as "https://example.org/hook"',
    ],
    ['{"command": 7}', ': "command": 7 is not valid: expected a command line of 1 to 10000 characters'],
    ['{"listen": [""]}', ': "listen": "" is not valid: expected an address such as 192.168'],
    [
      '{"peers": ["127.0.0.1;4001"]}',
      ': "peers": "127.0.0.1;4001" is not valid: expected an address such as 192.168.1.10:4001',
    ],
    [
      '{"dailyBudgetUsd": 0}',
      ': "dailyBudgetUsd": 0 is not valid: expected an amount in US dollars above 0, such as 2.5',
    ],
    ['{"meshDailyBudgetUsd": 1e300}', ': "meshDailyBudgetUsd": 1e+300 is not valid: expected an amount in US dollars'],
    [
      '{"checkpointEvery": "0.1s"}',
      ': "checkpointEvery": "0.1s" is not valid: expected a duration from 1s to 7 days, such as "90s"',
    ],
    [
      '{"verify": "make check"}',
      ': "verify": "make check" is not valid: expected an object such as {"owner/name": "make check"}',
    ],
    [
      '{"verify": {"acme/widgets": true}}',
      ': "verify", "acme/widgets": true is not valid: expected a command of 1 to 2000 characters, or',
    ],
    [
      '{"allowWorkflows": true}',
      ': "allowWorkflows": true is not valid: expected an object such as {"owner/name": true}',
    ],
    ['{"allowWorkflows": {"a/b": 1}}', ': "allowWorkflows", "a/b": 1 is not valid: expected true or false'],
    [
      '{"setup": {"acme/widgets": ""}}',
      ': "setup", "acme/widgets": "" is not valid: expected a command of 1 to 2000 characters, or false for none',
    ],
    ['{"lend": {"a/b": [".env"]}}', ': "lend", "a/b": [".env"] is not valid: expected where files are in a clone'],
    ...['/etc/x', '../x', 'a/../x', '.git/config', 'a/.GIT/hooks/x', 'a/', ''].map((path): [string, string] => [
      `{"lend": {"a/b": {"${path}": "/x"}}}`,
      `: "lend", "a/b", "${path}": "/x" is not valid: expected where files are in a clone and on this PC`,
    ]),
    ['{"lend": {"a/b": {".env": ".env"}}}', ': "lend", "a/b", ".env": ".env" is not valid: expected where files are'],
    [
      '{"review": "auto"}',
      ': "review": "auto" is not valid: expected one of claude-code, anthropic, codex, command, acp',
    ],
    ['{"maxFixes": 11}', ': "maxFixes": 11 is not valid: expected a whole number from 0 to 10'],
    ['{"mdns": "no"}', ': "mdns": "no" is not valid: expected true or false'],
    ['{"sandbox": true}', ': "sandbox": true is not valid: expected one of auto, require, off'],
    [
      '{"allowHosts": ["*:8080"]}',
      ': "allowHosts": "*:8080" is not valid: expected a host such as example.org, *.example.org or nas.lan:8080',
    ],
    [`{"sandbox": "${'x'.repeat(300)}"}`, `: "sandbox": "${'x'.repeat(58)}… is not valid: expected one of`],
    ['{"nme": "desk"}', ': "nme" is not a known setting (did you mean "name"?); correct it'],
    ['{"specialities": []}', ': "specialities" is not a known setting (did you mean "specialties"?)'],
    ['{"monthlyBudgetUsd": 300}', ': "monthlyBudgetUsd" is not a known setting (a budget is for one day, so'],
    ['{"daily-budget-usd": 1}', ': "daily-budget-usd" is not a known setting (did you mean "dailyBudgetUsd"?)'],
    [
      '{"modelPrices": {"m": {"input": 1, "output": 2, "batch": 1}}}',
      ': "modelPrices", "m": {"input":1,"output":2,"batch":1} is not valid: expected US dollars per million tokens',
    ],
  ])('%s is rejected in one line with the file, the setting, the expected value and the fix', async (text, part) => {
    const message = expect.stringMatching(/^[^\n]+[;:] correct it, or remove the line$/);
    const loading = load(text);
    await expect(loading).rejects.toMatchObject({ code: 'bad-config', subject: temporary.home.config, message });
    await expect(loading).rejects.toThrow(`${temporary.home.config}${part.startsWith(': "') ? ':1' : ''}${part}`);
    await expect(loading).rejects.not.toThrow(/Invalid|Too |Unrecognized|undefined/);
  });

  test('is rejected with all its mistakes, each with its line', async () => {
    const text = [
      '{ // of the desk',
      '  "nme": "desk", "capacity": "two",',
      '  "labels": ["a", "", ""],',
      '  "maxFixes": 11,',
      '}',
    ].join('\n');
    const { problems } = await load(text).then(
      () => Promise.reject(new Error('it was read')),
      (error: HomeError) => error,
    );
    expect(problems.map((one) => one.replace(temporary.home.config, ''))).toEqual([
      expect.stringMatching(
        /^:2: "nme" is not a known setting \(did you mean "name"\?\); correct it, or remove the line$/,
      ),
      expect.stringMatching(/^:2: "capacity": "two" is not valid: expected a whole number .*; correct it/),
      expect.stringMatching(/^:3: "labels": "" is not valid/),
      expect.stringMatching(/^:4: "maxFixes": 11 is not valid/),
    ]);
  });

  test('with thousands of mistakes names the first ones, and how many there are', async () => {
    const verify = Object.fromEntries(Array.from({ length: 5_000 }, (_, index) => [`acme/repo-${index}`, '']));
    const loading = load(JSON.stringify({ verify }, null, 2));
    await expect(loading).rejects.toThrow(/config\.json:3: "verify", "acme\/repo-0": "" is not valid/);
    await expect(loading).rejects.toThrow(/config\.json has 4980 more mistakes$/);
  });

  test('may have settings of a newer version, which are ignored with a warning', async () => {
    await writeFile(temporary.home.config, '{"capacity": 2, "colour\\n": "red", "telescope": true}');
    const warnings: string[] = [];
    expect(await loadConfig(temporary.home, (reason) => warnings.push(reason))).toEqual({ capacity: 2 });
    expect(warnings).toEqual([
      `${temporary.home.config}: this version does not know "colour\\n", "telescope", and ignores it; update issue-mesh, or remove the line`,
    ]);
  });

  test.each(['budgetUsd', 'budget', 'maxCostUsd'])('with "%s" says how to set a budget', async (name) => {
    await writeFile(temporary.home.config, JSON.stringify({ [name]: 5 }));
    const warnings: string[] = [];
    expect(await loadConfig(temporary.home, (reason) => warnings.push(reason))).toEqual({});
    expect(warnings).toEqual([expect.stringMatching(/sets no budget.*"dailyBudgetUsd".*--budget-usd/)]);
  });

  test.each([
    ['{"a":', '}'],
    ['[', ']'],
    ['{"a":', ''],
  ])('is refused for its depth if it nests 100,000 of %s%s', async (open, close) => {
    const text = `{\n"verify": ${open.repeat(100_000)}1${close.repeat(100_000)}}`;
    await expect(load(text)).rejects.toThrow('config.json is not JSON (nested too deeply)');
  });

  test('may name thousands of repositories, also with a comment, and has at most 1 MiB', async () => {
    const verify = Object.fromEntries(Array.from({ length: 10_000 }, (_, index) => [`acme/repo-${index}`, 'make']));
    expect(await load(`// all of them\n${JSON.stringify({ verify })}`)).toEqual({ verify });
    await expect(load(' '.repeat(1024 ** 2 + 1))).rejects.toThrow('cannot be read (larger than 1 MiB: shorten it)');
  });

  test('is reported with its path if it is a folder', async () => {
    await mkdir(temporary.home.config);
    await expect(loadConfig(temporary.home)).rejects.toMatchObject({
      code: 'not-readable',
      subject: temporary.home.config,
    });
  });
});
