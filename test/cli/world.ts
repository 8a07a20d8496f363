import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import type { Context } from '../../src/cli/context.ts';
import { run } from '../../src/cli/main.ts';
import { createReplyService } from '../../src/daemon/requests/replies.ts';
import type { ControlAppDeps } from '../../src/peer/control/app.ts';
import { stubControlDeps } from '../../src/peer/control/app.ts';
import { type ControlServer, serveControl } from '../../src/peer/control/server.ts';
import { socketPath } from '../../src/peer/home/socket.ts';
import type { PeerService } from '../../src/peer/service.ts';

/** The environment of a command in its own folder, and the output of the command. */
export class CliWorld implements Disposable {
  readonly folder = mkdtempSync(join(tmpdir(), 'cli-'));
  readonly home = join(this.folder, 'home');
  readonly stdout: string[] = [];
  readonly stderr: string[] = [];
  code: number | null = null;
  #peer: ControlServer | null = null;
  /** The answer to its questions; null = there is no terminal to ask on. */
  answer: string | null = null;
  /** Whether its output goes to a terminal. */
  isTerminal = false;
  /** Its standard input, which can be read once. */
  input = '';
  /** The width of its terminal; null = there is none. */
  columns: number | null = null;

  context(env: Context['env'] = {}): Context {
    return {
      env: { PEER_HOME: this.home, ...env },
      cwd: this.folder,
      version: '0.0.0',
      isTerminal: this.isTerminal,
      columns: this.columns,
      screenColumns: this.columns,
      input: () => {
        const said = this.input;
        this.input = '';
        return Readable.from([Buffer.from(said)]);
      },
      ask: this.answer === null ? null : async () => this.answer ?? '',
      out: (text) => void this.stdout.push(text),
      err: (text) => void this.stderr.push(text),
      printUnredacted: (text) => void this.stdout.push(text),
      writeBytes: (bytes) => void this.stdout.push(Buffer.from(bytes).toString().replace(/\n$/, '')),
      setExitCode: (code) => {
        this.code = code;
      },
    };
  }

  /** Runs a whole command line in this process. */
  async run(args: readonly string[], env: Context['env'] = {}): Promise<number> {
    this.code = await run(args, this.context(env));
    return this.code;
  }

  /** From now on, a peer runs on this PC, and answers as `service` says. It ends with this world. */
  async serve(service: PeerService, extras?: ControlAppDeps): Promise<void> {
    await this.stopPeer();
    mkdirSync(this.home, { recursive: true });
    this.#peer = await serveControl(service, socketPath({ folder: this.home }), () => {}, {
      ...(extras ?? stubControlDeps),
      replies: createReplyService(this.context().env, service, () => {}),
    });
  }

  async stopPeer(): Promise<void> {
    await this.#peer?.close();
    this.#peer = null;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stopPeer();
    this[Symbol.dispose]();
  }

  [Symbol.dispose](): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}
