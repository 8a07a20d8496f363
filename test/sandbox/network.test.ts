// @module-tag slow
// @module-tag promise (agents get no keys)

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { networkInterfaces } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { shellQuote } from '../../src/base/console-text.ts';
import { buildHostsFile } from '../../src/sandbox/files/dns-mounts.ts';
import { relayShell } from '../../src/sandbox/login/layout.ts';
import { AllowList } from '../../src/sandbox/network/allow-list.ts';
import type { SandboxOptions } from '../../src/sandbox/open-sandboxes.ts';
import { ProcessTree } from '../../src/sandbox/processes/process-tree.ts';
import { type SupervisedCommand, supervise } from '../../src/sandbox/processes/supervised.ts';
import type { SandboxNeeds } from '../../src/sandbox/sandbox.ts';
import { useFolder } from '../agents/support.ts';
import { loginIn, placesIn, sandboxesFor, whyNoSandbox, writeCli } from './support.ts';

const reason = await whyNoSandbox();
if (reason !== null) console.log(`the sandbox's network is not tested: ${reason}`);

const fetching = (url: string): string =>
  `node -e 'fetch("${url}").then((a) => a.text()).then(console.log, (e) => console.log(e.cause.code))'`;

const login = loginIn(null);

describe.skipIf(reason !== null)("a sandbox's network", () => {
  const folder = useFolder();
  let server: Server;
  let port: number;
  let reached: number;

  beforeEach(async () => {
    reached = 0;
    server = createServer((_, answer) => {
      reached += 1;
      answer.end('reached');
    });
    await once(server.listen(0, '0.0.0.0'), 'listening');
    ({ port } = server.address() as AddressInfo);
  });
  afterEach(() => {
    server.close();
    server.closeAllConnections();
  });

  /** For the peer, every host is the test's server. */
  const open = (...allowHosts: readonly string[]) => openWith({ allowHosts });

  async function openWith(options: Partial<SandboxOptions>) {
    const home = join(folder.path, 'peer');
    const [places, mark, denied] = [
      placesIn(home, crypto.randomUUID()),
      `network.${crypto.randomUUID()}`,
      [] as string[],
    ];
    const lookup = async () => [{ address: '127.0.0.1', family: 4 }];
    const sandbox = (await sandboxesFor(home, { lookup, ...options })).open((detail) => denied.push(detail));
    onTestFinished(async () => {
      await new ProcessTree(mark).kill();
      await sandbox.close();
    });
    const say = async (script: string, needs: Partial<SandboxNeeds> = {}, more: Partial<SupervisedCommand> = {}) => {
      const env = { PATH: `${dirname(process.execPath)}:${process.env.PATH}`, HTTPS_PROXY: 'http://proxy.lan:3128' };
      const command = { file: '/bin/sh', args: ['-c', script], cwd: places.clone, env, stdin: '/dev/null', ...more };
      const marked = {
        ...command,
        ...(needs.login && writeCli(places.folder, script)),
        processTag: `${mark}.${crypto.randomUUID()}`,
      };
      const confined = await sandbox.confine(
        marked,
        { readablePaths: [], writablePaths: [], hosts: [], ...needs },
        places,
      );
      const lines: string[] = [];
      await (await supervise(confined, (line) => lines.push(line))).done;
      return lines;
    };
    return { say, denied, sandbox };
  }

  it('reaches an allowed host by its name, without any proxy variable', async () => {
    const { say, denied } = await open(`nas.test:${port}`);
    expect(await say(`env | grep -ci proxy; ${fetching(`http://nas.test:${port}/`)}`)).toEqual(['0', 'reached']);
    expect(denied).toEqual([]);
  });

  it('reaches an allowed address of the local network', async ({ skip }) => {
    const own = Object.values(networkInterfaces())
      .flat()
      .find((one) => one?.family === 'IPv4' && !one.internal);
    if (own === undefined) return skip('this machine has only a loopback address');
    const { say } = await open(`${own.address}:${port}`);
    expect(await say(fetching(`http://${own.address}:${port}/`))).toEqual(['reached']);
  });

  it('does not reach another site at the address of an allowed host', async () => {
    const { say, sandbox } = await open(`nas.test:${port}`);
    const get = `http.get("http://nas.test:${port}/", { headers: { host: "other.test" } }).on("error", () => console.log("cut"))`;
    expect(await say(`node -e '${get}'`)).toEqual(['cut']);
    expect([reached, sandbox.blockedHosts()]).toEqual([0, [`other.test:${port}`]]);
  });

  it('reaches a service of this PC under both names, only for the command that needs it', async () => {
    const { say } = await open();
    const script = `${fetching(`http://127.0.0.1:${port}/`)}; ${fetching(`http://localhost:${port}/`)}`;
    expect(await say(script)).toEqual(['ECONNREFUSED', 'ECONNREFUSED']);
    expect(await say(script, { hosts: [`localhost:${port}`, `127.0.0.1:${port}`] })).toEqual(['reached', 'reached']);
    expect(await say(script)).not.toContain('reached');
    expect(reached).toBe(2);
  });

  it('knows no other name, and reports it once, with the setting that allows it', async () => {
    const { say, denied, sandbox } = await open();
    const once = fetching('https://other.test/');
    expect(await say(`${once}; ${once}`)).toEqual(['ENOTFOUND', 'ENOTFOUND']);
    expect(denied).toEqual([
      'not allowed: the network, other.test: it is not on the allow-list; to allow it, run `peer config set allowHosts other.test --add`',
    ]);
    expect(sandbox.blockedHosts()).toEqual(['other.test']);
    await say('true');
    expect(sandbox.blockedHosts()).toEqual([]);
  });

  it('refuses a host that a wildcard allows if it resolves to this PC', async () => {
    const { say, denied } = await open(`*.canary.test:${port}`, 'public.test');
    await say(`${fetching(`http://a.canary.test:${port}/`)}; ${fetching('http://public.test/')}`);
    expect(denied).toEqual([
      expect.stringContaining(
        `or its network; to allow it, run \`peer config set allowHosts a.canary.test:${port} --add`,
      ),
      expect.stringContaining('allowHosts public.test:80 --add'),
    ]);
    expect(reached).toBe(0);
  });

  it('lets a program with a login reach its makers, and not the shell that it starts', async () => {
    const { say } = await open();
    const get = fetching(`http://makers.test:${port}/`);
    // The proxy's port is no secret, only its password.
    const withoutPassword = `http_proxy=http://\${http_proxy#*@} ${get}`;
    const script = `${get}; ${withoutPassword}; export get=${JSON.stringify(get)}; ${relayShell} "env | grep -ci proxy; $get"`;
    const lines = await say(`export NODE_NO_WARNINGS=1; ${script}`, { login, hosts: [`makers.test:${port}`] });
    expect([lines[0], ...lines.slice(-2)]).toEqual(['reached', '0', 'ENOTFOUND']);
    expect(reached).toBe(1);
  });

  it('works through proxy variables, also with a login, on a system that forbids more', async () => {
    // Like AppArmor, this grants no right to bind port 53, and allows no nesting.
    const bubblewrapExecutable = join(folder.path, 'bwrap');
    const restricted = 'for a; do shift; [ "$a" = CAP_NET_BIND_SERVICE ] && a=CAP_NET_ADMIN; set -- "$@" "$a"; done';
    writeFileSync(
      bubblewrapExecutable,
      `#!/bin/sh\n[ -d /run/issue-mesh ] && exit 1\n${restricted}\nexec bwrap "$@"\n`,
      { mode: 0o755 },
    );
    const { say, denied } = await openWith({ allowHosts: [`nas.test:${port}`], bubblewrapExecutable });
    const script = `echo "\${http_proxy%:*}"; NODE_NO_WARNINGS=1 ${fetching(`http://nas.test:${port}/`)}`;
    expect(await say(script)).toEqual(['http://127.0.0.1', 'reached']);
    const relayed = `export script=${shellQuote(script)}; ${relayShell} "$script"`;
    expect([await say(relayed, { login }), denied]).toEqual([['http://127.0.0.1', 'reached'], []]);
  });

  describe('with "*"', () => {
    /** The peer's proxy plays every public host, so nothing leaves this machine. */
    async function openToPublic() {
      const asked: string[] = [];
      const proxy = createServer().on('connect', ({ url = '' }, client) => {
        asked.push(url);
        client.on('error', () => {}).write('HTTP/1.1 200 OK\r\n\r\n');
        server.emit('connection', client);
      });
      await once(proxy.listen(0, '127.0.0.1'), 'listening');
      onTestFinished(() => {
        proxy.close();
        vi.unstubAllEnvs();
      });
      vi.stubEnv('http_proxy', `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`);
      vi.stubEnv('no_proxy', '127.0.0.1');
      const lookup = async (host: string) => (host.startsWith('nas') ? [{ address: '127.0.0.1', family: 4 }] : []);
      return { asked, ...(await openWith({ allowHosts: ['*'], lookup })) };
    }

    it('lets only an agent reach a public host, also from the shell of a program with a login', async () => {
      const { say } = await openToPublic();
      const get = fetching('http://docs.test/');
      expect(await say(get, { isAgent: true })).toEqual(['reached']);
      const script = `export NODE_NO_WARNINGS=1 get=${JSON.stringify(get)}; ${get}; ${relayShell} "$get"`;
      expect(await say(script, { isAgent: true, login })).toEqual(['reached', 'reached']);
      expect(await say(get)).not.toContain('reached');
      expect(await say(fetching('http://other.test/'))).toEqual(['ENOTFOUND']);
    });

    it('refuses a private address and another port, also behind a proxy', async () => {
      const { say, asked, denied } = await openToPublic();
      const urls = ['http://nas.test/', 'http://intranet/', `http://docs.test:${port}/`];
      expect(await say(urls.map(fetching).join('; '), { isAgent: true })).not.toContain('reached');
      expect([asked, reached]).toEqual([[], 0]);
      expect(denied[0]).toContain('nas.test:80: its address is one of this PC or its network');
    });

    it('has no limit on the number of names, and still checks each', async () => {
      const { say, asked } = await openToPublic();
      const hosts = Array.from({ length: 120 }, (_, i) => `site${i}.test`);
      const script = `for (const host of process.argv.slice(1))
        console.log(await fetch("http://" + host).then((answer) => answer.text(), () => "blocked"))`;
      const lines = await say(`node --input-type=module -e '${script}' ${hosts.join(' ')} nas.test`, { isAgent: true });
      expect(lines).toEqual([...hosts.map(() => 'reached'), 'blocked']);
      expect(asked).toEqual(hosts.map((host) => `${host}:80`));
    });
  });

  it('is the same for all commands of an attempt, and another for the next attempt', async () => {
    const [first, second] = [await open(), await open()];
    const serve = `require("node:http").createServer((_, a) => a.end("own")).listen(4567, () => require("node:fs").writeFileSync("up", ""))`;
    await first.say(`node -e '${serve}' & until [ -e up ]; do sleep 0.05; done`, {}, { mayLeaveServers: true });
    expect(await first.say(fetching('http://127.0.0.1:4567/'))).toEqual(['own']);
    expect(await second.say(fetching('http://127.0.0.1:4567/'))).toEqual(['ECONNREFUSED']);
  });
});

it('/etc/hosts keeps the names of this PC, and leaves allowed names to the resolver', () => {
  const text = buildHostsFile(
    '::1 localhost ip6 # own\n192.168.1.5 nas\n127.0.0.1 app.test repo.test',
    new AllowList(['repo.test:81']),
  );
  expect(text.split('\n').slice(0, 3)).toEqual(['127.0.0.1 localhost', '::1 localhost ip6', '127.0.0.1 app.test']);
});
