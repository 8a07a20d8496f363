import { createHash } from 'node:crypto';
import { copyFileSync, lstatSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { run } from '../../../src/cli/main.ts';
import { CheckpointError } from '../../../src/peer/checkpoints/folder.ts';
import { handoverOf } from '../../../src/protocol/task/source.ts';
import { beta, FakeService, makeView } from '../../peer/control/fake-service.ts';
import type { Env } from '../../support/cli.ts';
import { git, makeBareRepository } from '../../support/git/repository.ts';
import { CliWorld } from '../world.ts';

/** A peer that stores what is handed over, and on which no agent ever works. */
class StoringService extends FakeService {
  isOtherPcOn = true;

  constructor(folder: string) {
    super();
    this.reply = (command) => {
      if (command.type !== 'submit') return { type: 'resolved' };
      const view = makeView(command.draft.title, {}, command.draft);
      this.views.set(view.task.id, view);
      return { type: 'submitted', task: view.task.id };
    };
    this.checkpoints = {
      storeAndReplicate: async (_task, blob, file) => {
        copyFileSync(file, join(folder, blob));
        return this.isOtherPcOn ? [beta] : [];
      },
      fetch: async (_task, blob) => {
        if (!this.isOtherPcOn) throw new CheckpointError('nowhere', 'nobody has it');
        return join(folder, blob);
      },
    };
  }

  override names(): ReturnType<FakeService['names']> {
    return [[beta, 'beta']];
  }

  override needsCheckpoints(): boolean {
    return true;
  }
}

/** A person with real clones of a real repository. */
export class Desk implements AsyncDisposable {
  readonly world = new CliWorld();
  readonly folder = this.world.folder;
  readonly service = new StoringService(this.folder);
  readonly origin = makeBareRepository(join(this.folder, 'origin.git'), {
    '.gitignore': '*.log\n.env\n',
    'parser.ts': 'one\n',
    'old.ts': 'old\n',
  });

  clone(name: string, ...flags: readonly string[]): string {
    git(this.folder, 'clone', '--quiet', ...flags, `file://${this.origin}`, name);
    return join(this.folder, name);
  }

  async peer(cwd: string, args: readonly string[], env: Env = {}) {
    const { stdout, stderr } = this.world;
    const code = await run(args, { ...this.world.context({ HOME: this.folder, ...env }), cwd });
    return { code, stdout: stdout.splice(0).join('\n'), stderr: stderr.splice(0).join('\n') };
  }

  /** `id` is empty if no task was submitted. The clone must stay as it is, in any case. */
  async handOver(cwd: string, ...flags: readonly string[]) {
    const folders = [cwd, git(cwd, 'rev-parse', '--path-format=absolute', '--git-common-dir')];
    const before = folders.map(fingerprint).join();
    const result = await this.peer(cwd, ['submit', '--here', '--prompt', 'Finish the parser', ...flags]);
    if (folders.map(fingerprint).join() !== before) throw new Error('the clone has changed');
    return { ...result, id: result.stdout };
  }

  /** Makes the changes in the clone the saved work of an agent. Returns the id of its task. */
  async saveAsAgent(cwd: string): Promise<string> {
    const { id } = await this.handOver(cwd);
    const view = this.service.tasks().find(({ task }) => task.id.startsWith(id));
    if (view === undefined) throw new Error('nothing was handed over');
    const { task, state } = view;
    this.service.change({
      ...view,
      task: { ...task, body: { ...task.body, source: { type: 'prompt' } } },
      state: { ...state, checkpoint: handoverOf(task.body) },
    });
    return id;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.world[Symbol.asyncDispose]();
  }
}

export function write(folder: string, files: Readonly<Record<string, string | Uint8Array>>): void {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), content);
  }
}

export function commit(folder: string, files: Readonly<Record<string, string>>): string {
  write(folder, files);
  git(folder, 'add', '--all');
  git(folder, 'commit', '--quiet', '--message', `Change ${Object.keys(files).join(', ')}`);
  return git(folder, 'rev-parse', 'HEAD');
}

function fingerprint(folder: string): string {
  const hash = createHash('sha256');
  for (const path of readdirSync(folder, { recursive: true, encoding: 'utf8' }).toSorted()) {
    hash.update(path);
    if (lstatSync(join(folder, path)).isFile()) hash.update(readFileSync(join(folder, path)));
  }
  return hash.digest('hex');
}
