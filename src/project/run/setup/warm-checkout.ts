import { messageOf } from '../../../base/exit.ts';
import type { SaveRequest } from '../../../git/base/base.ts';
import type { WorkingCopy } from '../../../git/base/working-copy.ts';
import type { LentFile } from '../../../git/commit/checks/leaks.ts';
import { planSaves, type SaveFacts } from '../../plan/setup.ts';
import { withWaitNotice } from '../wait-notice.ts';
import { emptyRecord, maxUnlockedAgeMs, type SetupRecord, setupRecordSchema } from './record.ts';

export interface WarmCheckoutOptions {
  readonly workingCopy: WorkingCopy;
  /** Aborts the attempt. A save goes on when only a command is stopped, or it would be lost. */
  readonly signal: AbortSignal;
  /** Receives a line for the log. */
  readonly onNotice: (text: string) => void;
}

/** Saves what one working copy has set up. */
export class WarmCheckout {
  /** What the warm checkout remembers of its setup. */
  record: SetupRecord;
  /** Whether it has this working copy's commit and setup. */
  isCurrent = false;
  /** Whether a save was refused because another working copy had saved first. */
  hasSaveConflict = false;
  /** The user's files in the working copy, which stay out of every save. */
  lent: { readonly files: readonly LentFile[]; readonly atMs: number } = { files: [], atMs: 0 };
  readonly #options: WarmCheckoutOptions;

  constructor(options: WarmCheckoutOptions) {
    this.#options = options;
    this.record = setupRecordSchema.safeParse(options.workingCopy.built?.setup).data ?? emptyRecord;
  }

  async saveSetup(record: SetupRecord, facts: SaveFacts): Promise<void> {
    const { workingCopy } = this.#options;
    const { base, change } = planSaves(facts);
    const times = Object.values(record.installs).flatMap(({ unlockedAtMs }) => unlockedAtMs ?? []);
    const expiresAtMs = times.length === 0 ? undefined : Math.min(...times) + maxUnlockedAgeMs;
    const request = { setup: record, hasRunCommands: facts.hasRunCommands, expiresAtMs };
    if (base === 'working-copy' && (await this.#save(workingCopy.save, request))) this.record = record;
    if (base === 'downloads') await this.add([]);
    if (change) await this.#save(workingCopy.saveChange, request);
    this.isCurrent = base === 'working-copy' || (facts.behindCount === 0 && facts.failures.length === 0);
  }

  /** Adds these paths of the clone, and the caches of the home. */
  async add(onlyPaths: readonly string[], news?: Partial<SetupRecord>): Promise<void> {
    this.record = { ...this.record, ...news };
    await this.#save(this.#options.workingCopy.save, {
      setup: news ? this.record : null,
      hasRunCommands: true,
      onlyPaths,
    });
  }

  async #save(save: WorkingCopy['saveChange'], request: Pick<SaveRequest, 'setup' | 'hasRunCommands' | 'onlyPaths'>) {
    if (!save) return;
    const { workingCopy, signal, onNotice } = this.#options;
    // An empty file is not private, nor is one that the repository also has, such as an unchanged `.env.example`.
    const lentFiles = this.lent.files.map(({ path, blobId, readContent }) => {
      const isPrivate = blobId !== null && !workingCopy.files.some(({ modeAndId }) => modeAndId.endsWith(blobId));
      return { path, privateContent: isPrivate ? readContent() : null };
    });
    const saving = save({ ...request, lentFiles, lentAtMs: this.lent.atMs, signal });
    const isSaved = await withWaitNotice('caching the installed files', onNotice, saving).catch((error: unknown) => {
      signal.throwIfAborted();
      onNotice(`could not cache the setup for the next task: ${messageOf(error)}`);
    });
    if (isSaved === false && (await workingCopy.isOutdated?.())) this.hasSaveConflict = true;
    return isSaved;
  }
}
