import type { ForgeRepository } from '../../../src/forge/server.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';

/**
 * A new public repository on some forge, and what people do there. Its default branch `main` has `docs/a.txt`. The
 * writer does everything, unless a method names somebody else.
 */
export interface ForgeWorld extends AsyncDisposable {
  /** The repository as the polling PC sees it, with an ordinary writer's token. */
  readonly forge: ForgeRepository;
  readonly logins: { readonly mesh: string; readonly writer: string; readonly stranger: string };
  openIssue(title: string, body: string, by: 'writer' | 'stranger'): Promise<number>;
  editIssue(issue: number, body: string, by: 'writer' | 'stranger'): Promise<void>;
  label(issue: number, label: string): Promise<void>;
  unlabel(issue: number, label: string): Promise<void>;
  close(issue: number): Promise<void>;
  block(issue: number, blocker: number): Promise<void>;
  comment(issue: number, body: string, by: 'writer' | 'stranger'): Promise<number>;
  /** The reactions to the issue and to its comments, such as `eyes`. */
  reactions(issue: number): Promise<readonly string[]>;
  /** Commits a change of the first line of `docs/a.txt`. A new branch starts at `main`. */
  commit(branch: string): Promise<CommitId>;
  review(pull: number, verdict: 'approved' | 'changes-requested', body: string): Promise<void>;
  /** Comments on the first line of `docs/a.txt`. */
  commentOnLine(pull: number, body: string): Promise<void>;
  setStatus(commit: CommitId, name: string, state: 'pending' | 'success' | 'failure'): Promise<void>;
  /** Makes a check required on `main`. */
  requireCheck(name: string): Promise<void>;
  /** Protects the branches that match a pattern such as `release/*`. People may still push to them. */
  protect(pattern: string): Promise<void>;
  /** A person who shares the mesh's login tells the forge to merge by itself. */
  enableAutoMerge(pull: number): Promise<void>;
  merge(pull: number): Promise<void>;
}
