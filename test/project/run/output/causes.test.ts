import { expect, test } from 'vitest';
import { OutputReader } from '../../../../src/project/run/output/output-reader.ts';

function read(output: string) {
  const reader = new OutputReader(['/code/shop'], () => {});
  for (const line of output.split('\n')) reader.push(line);
  return reader.end().summary;
}

const npmLog = 'npm error A complete log of this run can be found in: /home/a/.npm/_logs/debug-0.log';

test.each([
  [
    `npm error code E404\nnpm error 404 Not Found - GET https://registry.test/@acme%2fgone\nnpm error 404\nnpm error 404  The requested resource '@acme/gone@1.0.0' could not be found or you do not have permission to access it.\n${npmLog}`,
    "'@acme/gone@1.0.0'",
  ],
  [
    'ERR_PNPM_UNSUPPORTED_ENGINE Unsupported environment\n\nExpected version: 18.17.1\nGot: v18.20.8\n',
    'Expected version: 18.17.1 Got: v18.20.8',
  ],
  [
    `npm error code EBADENGINE\nnpm error notsup Required: {"node":"18.17.1"}\nnpm error notsup Actual:   {"node":"v18.20.8"}\n${npmLog}`,
    'Required: {"node":"18.17.1"} notsup Actual: {"node":"v18.20.8"}',
  ],
  [`npm ERR! code ETARGET\nnpm ERR! notarget No matching version found for gone@9.\n${npmLog}`, 'gone@9'],
  [
    `npm error code EUSAGE\nnpm error\nnpm error \`npm ci\` can only install packages when your package.json and package-lock.json are in sync.\nnpm error Missing: gone@1.0.0 from lock file\n${npmLog}`,
    'Missing: gone@1.0.0',
  ],
  [
    `npm error code 1\nnpm error path /code/shop/node_modules/native\nnpm error command failed\nnpm error command sh -c sh install.sh\nnpm error It does not compile.\n${npmLog}`,
    'The install script of native failed: It does not compile.',
  ],
  [
    `npm error code 1\nnpm error path /code/shop/node_modules/a/node_modules/@acme/native\nnpm error command failed\nnpm error command sh -c node-gyp rebuild\nnpm error gyp info it worked if it ends with ok\nnpm error gyp ERR! stack Error: not found: make\n${npmLog}`,
    'The install script of @acme/native failed: gyp ERR! stack Error: not found: make',
  ],
  [
    `npm error code E401\nnpm error 401 Unauthorized - GET https://registry.test/@acme%2fprivate\n${npmLog}`,
    '@acme%2fprivate',
  ],
  [
    ' ERR_PNPM_FETCH_404  GET https://registry.test/@acme%2Fgone: Not Found - 404\n\n@acme/gone is not in the npm registry, or you have no permission to fetch it.\n\nNo authorization header was set for the request.',
    '@acme/gone',
  ],
  [
    ' ERR_PNPM_FETCH_403  GET https://registry.test/gone/-/gone-1.0.0.tgz: Forbidden - 403\n\nNo authorization header was set for the request.',
    'gone-1.0.0.tgz',
  ],
  ['error Couldn\'t find package "gone" on the "npm" registry.\ninfo Visit the documentation.', '"gone"'],
  ['➤ YN0035: │ gone@npm:1.0.0: Package not found\n➤ YN0000: · Failed with errors in 0s', 'gone@npm:1.0.0'],
  ['ERROR: No matching distribution found for gone\n[notice] A new release of pip is available', 'for gone'],
  [
    '  × No solution found when resolving dependencies:\n  ╰─▶ Because gone was not found in the package registry and you require gone,\n      we can conclude that your requirements are unsatisfiable.',
    'Because gone was not found',
  ],
])('the first error of an install names the package: %#', (output, error) => {
  expect(read(output).errors[0]).toContain(error);
});

test('the error of a script comes before what npm says about that script', () => {
  const output = `TypeError: a is not a function\nnpm error Lifecycle script \`test\` failed with error:\nnpm error code 1\nnpm error path /code/shop/web\nnpm error command failed\nnpm error command sh -c node a.js`;
  expect(read(output).errors).toEqual(['TypeError: a is not a function']);
});

test.each([
  [' FAIL  src/a.test.ts [ src/a.test.ts ]\n FAIL  src/b.test.ts > adds', 'src/a.test.ts'],
  ['FAIL src/b.test.js\n  ● adds\nFAIL web src/a.test.js (5.1 s)\n  ● Test suite failed to run', 'src/a.test.js'],
  ['_____ ERROR collecting tests/test_a.py _____\nERROR tests/test_b.py::test_adds - KeyError', 'tests/test_a.py'],
  ['src/b.test.ts:\n(pass) adds\n\nsrc/a.test.ts:\n\n# Unhandled error between tests', 'src/a.test.ts'],
  ['FAIL\tshop/cart [build failed]\nFAIL\tshop/tax\t0.1s', 'shop/cart'],
])('a test file that does not load is named: %#', (output, path) => {
  expect(read(output).unloadedFiles).toEqual([path]);
});

test.each([
  ['sh: 1: bun: not found', 'bun'],
  ['/tmp/step/script: line 2: migrate: command not found', 'migrate'],
  ['make[1]: clang: No such file or directory', 'clang'],
  ['/usr/bin/env: ‘bun’: No such file or directory', 'bun'],
  ['exec: "protoc": executable file not found in $PATH', 'protoc'],
  ['Error: spawnSync bun ENOENT', 'bun'],
  ['Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?', 'docker'],
  ['Error: Could not find a working container runtime strategy', 'docker'],
  ['java.lang.IllegalStateException: Could not find a valid Docker environment.', 'docker'],
  ["E   FileNotFoundError: [Errno 2] No such file or directory: 'docker'", 'docker'],
  ["E   FileNotFoundError: [Errno 2] No such file or directory: 'data'", null],
  ['cat: data: No such file or directory', null],
  ['Error: user: not found', null],
])('%j shows that %s is missing', (output, program) => {
  expect(read(output).missingProgram).toBe(program);
});

test.each([
  ['lint: unknown option --strict\nusage: lint FILE', 'lint: unknown option --strict'],
  [
    'Error: Could not load the "sharp" module\nERR_DLOPEN_FAILED: libvips.so.42: cannot open shared object file',
    'libvips.so.42: cannot open shared object file',
  ],
])('the error of %j is the line that names the fault of the PC', (output, error) => {
  expect(read(output).errors).toEqual([error]);
});

test.each([
  [
    true,
    "WARNING: Retrying (Retry(total=0, connect=None)) after connection broken by 'NewConnectionError': /simple/tax/",
  ],
  [false, 'Looking in indexes: https://registry.test/simple'],
])('it is %s that pip has found no version because of its connection, after: %s', (expected, line) => {
  const reader = new OutputReader(['/code/shop'], () => {});
  reader.push(line);
  reader.push('ERROR: Could not find a version that satisfies the requirement tax (from versions: none)');
  expect(reader.end().summary.hasFailedDownload).toBe(expected);
});
