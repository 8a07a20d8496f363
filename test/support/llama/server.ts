import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { findExecutable } from '../../../src/sandbox/processes/search-path.ts';
import { freePort } from '../network/free-port.ts';
import { waitFor } from '../wait.ts';
import { type Script, scriptedModel } from './scripted-model.ts';

/** llama.cpp's server, or null if this PC does not have it. */
export const llamaServer = await findExecutable((process.env.PATH ?? '').split(delimiter), 'llama-server');

interface Options extends Script {
  /** In tokens. */
  readonly context: number;
  readonly args?: readonly string[];
}

/** The real server, on 127.0.0.1, with a model that does what a test wants. */
export class LlamaServer implements AsyncDisposable {
  readonly url: string;
  readonly #child: ChildProcess;
  #log = '';

  private constructor(url: string, child: ChildProcess) {
    this.url = url;
    this.#child = child;
    for (const stream of [child.stdout, child.stderr])
      stream?.on('data', (chunk: Buffer) => {
        this.#log = `${this.#log}${chunk}`.slice(-10_000);
      });
  }

  /** `folder` gets the model's file. */
  static async start(folder: string, { context, args = [], ...script }: Options): Promise<LlamaServer> {
    const model = join(folder, 'scripted.gguf');
    writeFileSync(model, scriptedModel(script));
    const port = await freePort();
    const options = ['--offline', '--host', '127.0.0.1', '--port', `${port}`, '--threads', '1', '--parallel', '1'];
    const child = spawn(llamaServer ?? '', ['--model', model, '--ctx-size', `${context}`, ...options, ...args], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const server = new LlamaServer(`http://127.0.0.1:${port}`, child);
    await waitFor(
      'the model is loaded',
      () => server.#isReady(),
      () => server.#log,
    );
    return server;
  }

  async #isReady(): Promise<boolean> {
    if (this.#child.exitCode !== null) throw new Error(`llama-server has ended: ${this.#log}`);
    const answer = await fetch(`${this.url}/health`).catch(() => null);
    return answer?.ok === true;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child.exitCode !== null) return;
    const closed = once(this.#child, 'close');
    this.#child.kill('SIGKILL');
    await closed;
  }
}
