import { join } from 'node:path';
import { z } from 'zod';
import { readRegularFile } from '../../../base/files/regular-file.ts';
import { SharedFolder } from '../../../base/files/shared-folder.ts';
import { parseJsonAs } from '../../../base/parse-json.ts';
import type { PassageVersion } from '../../../protocol/values/attempt/passage-version.ts';
import { SessionFiles } from '../../executors/cli/session-files.ts';

const heardSchema = z.array(z.tuple([z.string(), z.string()]));
const maxFileBytes = 1024 * 1024;

/**
 * Records what an agent has read of its conversation. The file is part of the session, so the two are saved, moved and
 * lost together. Without the file, the agent gets everything again.
 */
export class HeardFile {
  readonly heard: Map<string, string>;
  readonly #folder: SharedFolder;

  private constructor(folder: SharedFolder, heard: Map<string, string>) {
    this.#folder = folder;
    this.heard = heard;
  }

  static async open(sessionDir: string): Promise<HeardFile> {
    const text = await readRegularFile(join(sessionDir, SessionFiles.heard), maxFileBytes);
    return new HeardFile(new SharedFolder(sessionDir), new Map(parseJsonAs(heardSchema, text ?? '')));
  }

  add(versions: readonly PassageVersion[]): void {
    if (versions.every(({ id, digest }) => this.heard.get(id) === digest)) return;
    for (const { id, digest } of versions) this.heard.set(id, digest);
    this.#folder.write(SessionFiles.heard, JSON.stringify([...this.heard]));
  }
}
