import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { run } from '../../src/cli/main.ts';
import { CliRun, cleanEnv, type Env } from '../support/cli.ts';
import { type FakeGitHub, startFakeGitHub } from '../support/fake-github/server.ts';
import { makeBareRepository } from '../support/git/repository.ts';
import { freePort } from '../support/network/free-port.ts';
import { waitFor } from '../support/wait.ts';
import { root } from './markdown.ts';
import { agent, files } from './widgets.ts';

/** A command line of `peer`, from wherever the shell has it. */
interface CommandCall {
  readonly args: readonly string[];
  readonly cwd: string;
  readonly env: Env;
}

export interface Answer {
  readonly code: number;
  readonly said: readonly { readonly stream: 'stdout' | 'stderr'; readonly text: string }[];
}

interface RunningPeer {
  readonly run: CliRun;
  readonly address: string;
}

const issues = [
  { number: 7, title: 'Fix the greeting', body: 'It says "Helo".', labels: ['backend'] },
  { number: 8, title: 'Greet in German too', body: 'Add "hallo".', labels: [] },
];
const token = 'a-token';
/** In documents, the last task that was submitted. */
const taskId = '3f9a1b2c';
/** The same of the HTTP API. Any other program may use that port here. */
const httpAddress = '127.0.0.1:8080';

/**
 * Somebody who follows a document, command by command: on PCs of their own with empty homes, with a checkout of this
 * repository, a fake GitHub that has acme/widgets, and a clone of that at `~/widgets`.
 *
 * A shell runs the commands as they are written. `peer` is a small program there that has this process do the work: the
 * real one takes a second to start. `peer start` is the real one; it goes on in the background, as in another terminal.
 */
export class Reader implements AsyncDisposable {
  readonly #folder: string;
  readonly #github: FakeGitHub;
  readonly #httpAddress: string;
  readonly #server = createServer({ allowHalfOpen: true }, (socket) => {
    // Some versions of Node destroy a half-open socket when its iterator ends.
    void text(socket.pipe(new PassThrough()))
      .then((asked) => this.#peer(JSON.parse(asked) as CommandCall))
      .catch((error: unknown): Answer => ({ code: 1, said: [{ stream: 'stderr', text: String(error) }] }))
      .then((answer) => socket.end(JSON.stringify(answer)));
  });
  /** By the PC's name. */
  readonly #peers = new Map<string, RunningPeer>();
  #joinCode = '';
  #task = '';

  private constructor(folder: string, github: FakeGitHub, httpPort: number) {
    this.#httpAddress = `127.0.0.1:${httpPort}`;
    this.#folder = folder;
    this.#github = github;
  }

  static async arrive(): Promise<Reader> {
    const folder = mkdtempSync(join(tmpdir(), 'reader-'));
    const gitDir = makeBareRepository(join(folder, 'widgets.git'), files);
    const repositories = [{ owner: 'acme', name: 'widgets', gitDir, issues }];
    const reader = new Reader(folder, await startFakeGitHub({ repositories, tokens: [token] }), await freePort());
    const shim = fileURLToPath(new URL('peer.ts', import.meta.url));
    mkdirSync(join(folder, 'bin'));
    writeFileSync(join(folder, 'bin', 'peer'), `#!/bin/sh\nexec '${process.execPath}' '${shim}' "$@"\n`, {
      mode: 0o755,
    });
    await once(reader.#server.listen(reader.#socket), 'listening');
    return reader;
  }

  get #socket(): string {
    return join(this.#folder, 'socket');
  }

  /** Runs commands on a PC, in the folder and with the variables that the last ones there have left. */
  async type(commands: string, pc: string): Promise<{ readonly code: number | null; readonly output: string }> {
    const home = join(this.#folder, pc);
    if (!existsSync(home)) this.#unpack(home);
    const terminal = join(home, '.terminal');
    const keep = `{ export -p; echo "cd '$PWD'"; } > '${terminal}'`;
    const env = cleanEnv({ HOME: home, READER_SOCKET: this.#socket });
    const typed = commands.replaceAll(httpAddress, this.#httpAddress);
    const shell = spawn('sh', ['-e', '-c', `exec 2>&1\n${readFileSync(terminal, 'utf8')}\n${typed}\n${keep}`], {
      env: { ...env, PATH: `${join(this.#folder, 'bin')}:${env.PATH}` },
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    const ended = once(shell, 'close');
    const output = await text(shell.stdout);
    const [code] = (await ended) as [number | null];
    return { code, output: this.#shown(output) };
  }

  /** What is different for each reader, as documents write it. */
  #shown(output: string): string {
    const text = output
      .replaceAll(this.#github.serverUrl, 'https://github.com')
      .replaceAll(this.#httpAddress, httpAddress);
    return this.#task === '' ? text : text.replaceAll(this.#task.slice(0, 8), taskId);
  }

  /** A new PC, with a checkout that takes no time to make. */
  #unpack(home: string): void {
    const checkout = join(home, 'issue-mesh');
    mkdirSync(checkout, { recursive: true });
    for (const name of ['package.json', 'scripts', 'node_modules']) symlinkSync(join(root, name), join(checkout, name));
    const { apiUrl, serverUrl } = this.#github;
    const git = (...args: string[]) => execFileSync('git', args, { cwd: home, env: cleanEnv({ HOME: home }) });
    git('clone', '--quiet', join(this.#folder, 'widgets.git'), 'widgets');
    git('-C', 'widgets', 'remote', 'set-url', 'origin', `${serverUrl}/acme/widgets.git`);
    const settings = [
      ...[`GITHUB_TOKEN=${token}`, `GITHUB_API_URL=${apiUrl}`, `GITHUB_SERVER_URL=${serverUrl}`],
      // Nobody is there: no document may spend money, whatever this machine is logged in to.
      'ANTHROPIC_BASE_URL=http://127.0.0.1:1',
      'npm_config_update_notifier=false',
    ];
    writeFileSync(join(home, '.terminal'), `export ${settings.join(' ')}\ncd ~/issue-mesh\n`);
  }

  async #peer({ args, cwd, env: given }: CommandCall): Promise<Answer> {
    const { HOME: home = '', GITHUB_TOKEN: login } = given;
    const env = { PEER_HOME: join(home, '.issue-mesh'), ...given, GITHUB_TOKEN: login === 'ghp_…' ? token : login };
    // A scripted agent stands in for the one that the reader has installed.
    const needsAgent = ['run', 'start'].includes(args[0] ?? '') && !args.includes('--command');
    const meant = [...args.map((arg) => this.#meant(arg, basename(home))), ...(needsAgent ? ['--command', agent] : [])];
    if (args[0] === 'start' && !args.includes('--help')) return this.#start(meant, env, basename(home));
    const said: { stream: 'stdout' | 'stderr'; text: string }[] = [];
    const out = (text: string): void => void said.push({ stream: 'stdout', text });
    const err = (text: string): void => void said.push({ stream: 'stderr', text });
    const code = await run(meant, {
      env,
      cwd,
      isTerminal: false,
      columns: null,
      screenColumns: null,
      input: () => Readable.from([]),
      ask: null,
      out,
      err,
      writeBytes: (bytes) => out(Buffer.from(bytes).toString().trimEnd()),
    });
    const printed = said.map(({ text }) => text).join('\n');
    this.#joinCode = /\bim\d-\S+/.exec(printed)?.[0] ?? this.#joinCode;
    if (args[0] === 'submit' || args[0] === 'retry') this.#task = /\b[0-9a-f]{8,64}\b/.exec(printed)?.[0] ?? this.#task;
    return { code, said };
  }

  /** The other way round. */
  #meant(arg: string, pc: string): string {
    switch (arg) {
      case 'im2-…':
        return this.#joinCode;
      case taskId:
      case taskId.slice(0, 4):
        return this.#task.slice(0, 8);
      case '/ip4/0.0.0.0/tcp/4001':
        return '/ip4/127.0.0.1/tcp/0';
      case '/ip4/192.168.1.10/tcp/4001':
        return this.#others(pc)[0] ?? arg;
      default:
        return arg;
    }
  }

  #others(pc: string): readonly string[] {
    return [...this.#peers].flatMap(([name, { address }]) => (name === pc ? [] : [address]));
  }

  /** In place of the one that runs there. Peers find each other by address, since any other test's would answer too. */
  async #start(args: readonly string[], env: Env, pc: string): Promise<Answer> {
    const before = this.#peers.get(pc);
    await before?.run.end('SIGTERM');
    const flags = [
      ...['--no-mdns', ...(args.includes('--name') ? [] : ['--name', pc])],
      ...(args.includes('--listen') ? [] : ['--listen', '/ip4/127.0.0.1/tcp/0']),
      ...(args.includes('--peer') ? [] : this.#others(pc).flatMap((address) => ['--peer', address])),
    ];
    // A detached peer could outlive the test.
    const run = new CliRun([...args.filter((arg) => arg !== '--background'), ...flags], env);
    const isReady = () => (run.isOver ? '' : /^ready: .*, on \S+:(\d+)$/m.exec(run.stderr)?.[1]);
    const port = await waitFor('the peer to be ready', isReady, () => run.stderr);
    if (!run.isOver) this.#peers.set(pc, { run, address: `127.0.0.1:${port}` });
    return { code: run.child.exitCode ?? 0, said: [{ stream: 'stderr', text: run.stderr.trimEnd() }] };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#peers.values()].map(({ run }) => run.end()));
    this.#server.close();
    await this.#github[Symbol.asyncDispose]();
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }
}
