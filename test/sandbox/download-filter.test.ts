// @module-tag slow
// @module-tag promise (an agent can upload nothing to npm)

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { issueCertificate } from '../../src/sandbox/network/npm/issue-certificate.ts';
import { supervise } from '../../src/sandbox/processes/supervised.ts';
import { useFolder } from '../agents/support.ts';
import { waitFor } from '../support/wait.ts';
import { placesIn, sandboxesFor, whyNoSandbox } from './support.ts';

const host = 'registry.npmjs.org';
/** A company's authority, which this PC knows only through `REQUESTS_CA_BUNDLE`. */
const company = await issueCertificate([host, 'other.example.org']);
const large = 'x'.repeat(3_000_000);

describe.skipIf((await whyNoSandbox()) !== null)("npm's registry in a sandbox", () => {
  const folder = useFolder();
  const companyFile = (): string => join(folder.path, 'company.pem');
  let requests: string[];

  /** The PC's proxy plays the registry. */
  beforeEach(async () => {
    requests = [];
    const serve: Parameters<typeof createServer>[1] = ({ method, url, headers }, response) => {
      requests.push(`${method} ${headers.host}${url}`);
      const manifest = { name: 'tiny', 'dist-tags': { latest: '1.2.3' }, versions: { '1.2.3': { version: '1.2.3' } } };
      if (url === '/large') response.writeHead(200, { connection: 'close' }).end(large);
      else response.end(JSON.stringify(manifest));
    };
    const servers = { 80: createServer(serve), 443: createTlsServer(company, serve) };
    const proxy = createServer().on('connect', ({ url = '' }, client) => {
      client.on('error', () => {}).write('HTTP/1.1 200 OK\r\n\r\n');
      servers[url.endsWith(':80') ? 80 : 443].emit('connection', client);
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    for (const name of ['http_proxy', 'https_proxy'])
      vi.stubEnv(name, `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`);
    vi.stubEnv('no_proxy', '127.0.0.1');
    writeFileSync(companyFile(), company.authority);
    vi.stubEnv('REQUESTS_CA_BUNDLE', companyFile());
    return () => void proxy.close();
  });
  afterEach(() => vi.unstubAllEnvs());

  async function open(allowHosts: readonly string[] = []) {
    const home = join(folder.path, 'peer');
    const places = placesIn(home);
    const denied: string[] = [];
    const sandbox = (await sandboxesFor(home, { allowHosts, lookup: async () => [] })).open((line) =>
      denied.push(line),
    );
    onTestFinished(() => sandbox.close());
    const say = async (script: string, variables: Readonly<Record<string, string>> = {}) => {
      const env = { PATH: `${dirname(process.execPath)}:${process.env.PATH}`, CI: 'true', ...variables };
      const command = { file: '/bin/sh', args: ['-c', script], cwd: places.clone, env, stdin: '/dev/null' };
      const needs = { readablePaths: [companyFile()], writablePaths: [], hosts: [] };
      const confined = await sandbox.confine({ ...command, processTag: crypto.randomUUID() }, needs, places);
      const lines: string[] = [];
      await (await supervise(confined, (line) => lines.push(line))).done;
      return lines;
    };
    return { say, denied, sandbox, clone: places.clone, home };
  }

  /** Prints the status of each request, or the code of its error. */
  const send = (origin: string, ...calls: readonly (readonly [path: string, init?: object])[]): string =>
    `node -e 'for (const [path, init] of ${JSON.stringify(calls)}) console.log(await fetch("${origin}" + path, init).then(
      async (reply) => (await reply.text()).length === ${large.length} ? "whole" : String(reply.status), (error) => error.cause.code))'`;
  const upload = ['/copy', { method: 'PUT', body: 'the source' }] as const;
  const trustingCompany = () => ({ NODE_EXTRA_CA_CERTS: companyFile() });

  it.each(['https', 'http'])('gets downloads and audits by %s, and nothing else', async (scheme) => {
    const { say, denied, sandbox } = await open();
    const audit = '/-/npm/v1/security/advisories/bulk';
    const script = send(
      `${scheme}://${host}`,
      ['/large'],
      upload,
      ['/tiny', { method: 'HEAD' }],
      [audit, { method: 'POST', body: '{}' }],
      [`${audit}?more`, { method: 'POST', body: '{}' }],
      ['/-/v1/login', { method: 'POST', body: '{}' }],
      ['/tiny', { method: 'DELETE' }],
      [audit, { method: 'POST', body: '{}', headers: { 'x-http-method-override': 'PUT' } }],
    );
    expect(await say(script)).toEqual(['whole', '403', '200', '200', '403', '403', '403', '403']);
    expect(requests).toEqual([`GET ${host}/large`, `HEAD ${host}/tiny`, `POST ${host}${audit}`]);
    expect(denied).toEqual([expect.stringContaining('only downloads')]);
    expect(sandbox.blockedHosts()).toEqual([host]);
  });

  it('is not filtered if allowHosts has it, or in the wide setup', async () => {
    const script = send(`https://${host}`, upload);
    expect(await (await open([host])).say(script, trustingCompany())).toEqual(['200']);
    const { say, sandbox } = await open();
    const during = (hosts?: readonly string[]) =>
      sandbox.publicAccess?.during(() => say(script, trustingCompany()), expect.unreachable, hosts);
    expect([await during(), await during(['codeload.github.com'])]).toEqual([['200'], ['403']]);
  });

  it('adds to the authorities of the PC, and replaces none', async () => {
    const { say } = await open(['other.example.org']);
    const script = `${send('https://other.example.org', ['/'])}; ${send(`https://${host}`, ['/'])}; env | grep -c ^SSL_`;
    expect(await say(script, trustingCompany())).toEqual(['200', '200', '0']);
  });

  it("serves npm beside a project's cafile, which also vouches for the registry", async () => {
    vi.stubEnv('REQUESTS_CA_BUNDLE', undefined);
    const { say, clone, denied } = await open();
    writeFileSync(join(clone, 'company.pem'), company.authority);
    writeFileSync(join(clone, '.npmrc'), `cafile=company.pem\nregistry=https://${host}\nfetch-retries=0\n`);
    expect([await say('npm view tiny version'), denied]).toEqual([['1.2.3'], []]);
  });

  it('takes a cafile in /etc, and only its certificates', async () => {
    const { say, clone } = await open();
    writeFileSync(join(clone, '.npmrc'), 'cafile=/etc/passwd\n');
    expect(await say('grep -e BEGIN -e root: "$npm_config_cafile"')).toEqual(['-----BEGIN CERTIFICATE-----']);
  });

  it('copies no file that a cafile names outside the sandbox', async () => {
    const { say, clone } = await open();
    writeFileSync(join(folder.path, 'hidden.pem'), company.authority);
    writeFileSync(join(clone, '.npmrc'), `cafile=${join(folder.path, 'hidden.pem')}\n`);
    expect(await say('echo "[$npm_config_cafile]"')).toEqual(['[]']);
  });

  it.each([
    ['a program rejects the certificate', 'unset NODE_EXTRA_CA_CERTS', true],
    ['the peer cannot verify', 'true', false],
  ])('names allowHosts if %s', async (reason, first, knowsCompany) => {
    if (!knowsCompany) vi.stubEnv('REQUESTS_CA_BUNDLE', undefined);
    const { say, denied } = await open();
    await say(`${first}; ${send(`https://${host}`, ['/tiny'])}`);
    await waitFor('the refusal', () => denied.length > 0);
    expect(denied).toEqual([expect.stringMatching(`${reason}.*allowHosts ${host}`)]);
    expect(requests).toEqual([]);
  });

  it('replaces a damaged certificate, and shows commands no key', async () => {
    const file = join(folder.path, 'peer', 'registry-certificate.json');
    const { say } = await open();
    writeFileSync(file, '{');
    expect(await say(`cat ${file} $NODE_EXTRA_CA_CERTS 2> /dev/null | grep BEGIN`)).toEqual([
      '-----BEGIN CERTIFICATE-----',
    ]);
    expect(JSON.parse(readFileSync(file, 'utf8'))).toHaveProperty('key');
  });
});
