import { messageOf } from '../../base/exit.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import type { Forge, ForgeResolver } from '../../forge/forge.ts';
import { type HiddenRef, HiddenRefs } from '../../forge/git/hidden-refs.ts';
import { GitError, type GitRemote } from '../../git/git.ts';
import type { Log } from '../../peer/driver.ts';
import { decodeClaim } from '../../protocol/codec.ts';
import {
  type ClaimRef,
  type ClaimRequest,
  type ClaimResponse,
  claimNameOf,
  claimNameSchema,
  type ReceivedClaim,
} from '../../protocol/coordination/claim.ts';
import { type Verify, verifyTask } from '../../protocol/record.ts';
import { isTerminal } from '../../protocol/state.ts';
import { formatRepository, type Repository } from '../../protocol/task/repository.ts';
import { wallMs } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { decryptClaim, encryptClaim } from './encryption.ts';

export interface ClaimClientOptions {
  readonly forgeFor: ForgeResolver;
  readonly meshSecret: string;
  /** Returns the current key. A removed PC knows the former ones. */
  readonly meshKey: () => Uint8Array;
  readonly verify: Verify;
  readonly scratchDir: string;
  readonly log: Log;
}

/** Base64 needs a third more. */
const maxCommitBytes = 1.5 * Limits.claim;

/** Carries out the core's claim requests at the git servers. */
export class ClaimClient {
  readonly #options: ClaimClientOptions;
  readonly #refs = new Map<string, HiddenRefs>();
  /** A forge remembers its repository's current name, which saves a request each time. */
  readonly #forges = new Map<string, Forge>();

  constructor(options: ClaimClientOptions) {
    this.#options = options;
  }

  /** Never rejects, because claims fail open. */
  async send(repository: Repository, request: ClaimRequest): Promise<ClaimResponse> {
    const key = JSON.stringify(repository);
    const refs = this.#refs.getOrInsertComputed(key, () => this.#open(repository, key));
    try {
      if (request.type === 'read')
        return { type: 'read', refs: (await refs.read(request.knownCommits)).flatMap((ref) => this.#decode(ref)) };
      const { name, expected, claim } = request;
      const commit = await refs.write(name, expected, claim && encryptClaim(claim, name, this.#options.meshKey()));
      return commit === 'moved' ? { type: 'conflict' } : { type: 'written', commit };
    } catch (error) {
      // The repository may have been renamed.
      this.#forges.delete(key);
      const reason = secrets.redact(messageOf(error));
      this.#options.log('debug', 'claim-failed', { repository: formatRepository(repository), reason });
      const isRefused = error instanceof GitError && ['rejected', 'forbidden', 'auth'].includes(error.code);
      return request.type === 'write' && isRefused ? { type: 'refused', reason } : { type: 'unreachable' };
    }
  }

  #open(repository: Repository, key: string): HiddenRefs {
    const { forgeFor, meshSecret, scratchDir } = this.#options;
    const remote = async (): Promise<GitRemote> => {
      const forge = this.#forges.get(key) ?? forgeFor(repository);
      if ('noAccess' in forge) throw new Error(`this PC has no access: ${forge.noAccess.code}`);
      this.#forges.set(key, forge);
      return forge.remote();
    };
    // Colleagues' meshes may share the repository, so each mesh has a folder.
    const prefix = `refs/issue-mesh/${claimNameOf('mesh', meshSecret).slice(0, 12)}/`;
    return new HiddenRefs({ prefix, subject: 'issue-mesh claim', maxBytes: maxCommitBytes, scratchDir, remote });
  }

  #decode({ name, commit, content }: HiddenRef): readonly ClaimRef[] {
    if (!claimNameSchema.safeParse(name).success) return [];
    if (content === undefined) return [{ name, commit }];
    const { writtenAt, text } = content;
    return [{ name, commit, content: { writtenAt, claim: text === null ? 'too-large' : this.#parse(name, text) } }];
  }

  #parse(name: string, text: string): ReceivedClaim | 'damaged' {
    const { meshKey, verify } = this.#options;
    const now = wallMs(Date.now());
    const bytes = decryptClaim(text, name, meshKey());
    const claim = bytes && decodeClaim(bytes, now);
    if (!claim?.ok) return 'damaged';
    const ends = claim.value.ends.flatMap(({ record, summary }) => {
      const task = verifyTask(record, verify, now);
      return 'invalid' in task || task.id !== summary.task || !isTerminal(summary.state) ? [] : { task, summary };
    });
    const open = claim.value.open?.flatMap(({ record, summary, notes }) => {
      const task = verifyTask(record, verify, now);
      if ('invalid' in task) return [];
      return summary !== null && (task.id !== summary.task || isTerminal(summary.state))
        ? []
        : { task, summary, notes };
    });
    return { ...claim.value, ends, open, ...(ends.length < claim.value.ends.length && { hasUnreadableEnds: true }) };
  }
}
