import type { CommitId, WallMs } from '../protocol/values/ids.ts';
import type { RepositoryName } from './names.ts';
import type { CommitRules } from './patterns.ts';

/** `owner` and `name` are current, even if the repository was asked for under a former name. */
export interface RepositoryInfo extends RepositoryName {
  /** Stays the same after a rename. */
  readonly id: number;
  readonly defaultBranch: string;
  readonly isPrivate: boolean;
  /** Set if it is not private, but only users who are signed in can see it. */
  readonly needsSignIn?: boolean;
  readonly isArchived: boolean;
  readonly hasIssues: boolean;
  readonly hasPulls: boolean;
  readonly allowsAutoMerge: boolean;
  /** False only if the forge says that this login's account may not push. */
  readonly mayPush: boolean;
  /** The `owner/name` of the repository that this one is a fork of. */
  readonly parent: string | null;
  /** The server's time. A polling client may return an old value. */
  readonly readAt: WallMs;
}

/** A permission such as `contents: write`, and the operation that needs it, such as `push`. */
export interface MissingPermission {
  readonly what: string;
  readonly permission: string;
}

export interface PermissionReport {
  readonly missing: readonly MissingPermission[];
  /** Required permissions that the forge does not report for this kind of token. */
  readonly unknown: readonly MissingPermission[];
}

export interface FolderFile {
  readonly name: string;
  /** `changedAt` is when its last change reached the branch. */
  read(): Promise<{ readonly bytes: Uint8Array; readonly changedAt: WallMs }>;
}

export interface Picture {
  /** A file name without a folder, such as `after.png`. */
  readonly name: string;
  readonly type: 'image/png' | 'image/jpeg';
  readonly bytes: Uint8Array;
}

/** A repository's settings, branches and files. See `server.ts` for the rules of all methods. */
export interface CodeHost {
  /** With `id`, fetches that repository, whatever its name is now. */
  fetchInfo(id?: number): Promise<RepositoryInfo>;
  /** Returns the HTTP Authorization header for git, or null without a login. */
  gitAuthorization(): Promise<string | null>;
  /** Checks all permissions that the mesh needs. Writes nothing. */
  checkPermissions(): Promise<PermissionReport>;
  /** Returns a permission that the token lacks to publish, although its account may push. */
  findMissingPublishPermission?(): Promise<string | null>;
  /** If the forge follows the rename of a branch, the result has the new name. */
  findBranch(name: string): Promise<{ readonly name: string; readonly commit: CommitId } | null>;
  /**
   * Returns the newest commit that `commit` shares with `base`, which is a commit or its first digits. Null if
   * there is none, or if either is gone.
   */
  findMergeBase(base: string, commit: CommitId): Promise<CommitId | null>;
  /** Returns the first parent. Null for a root commit, or if the commit is gone. */
  findParent(commit: CommitId): Promise<CommitId | null>;
  /**
   * Lists the patterns of the protection rules that apply to a branch, such as `develop` or `release/*`. A pattern is
   * null if the forge hides it from this login.
   */
  listProtectionPatterns(branch: string): Promise<readonly (string | null)[]>;
  /** Call it through `deleteHeadBranch` in `long-lived.ts`. */
  deleteBranch(name: string): Promise<void>;
  /** `link` is a symlink or a submodule. A null `branch` means the default branch. */
  findEntryType(path: string, branch: string | null): Promise<'folder' | 'file' | 'link' | null>;
  /** Returns the id of a file's content in this commit. Null if there is no such file. */
  findBlobId(path: string, commit: CommitId): Promise<string | null>;
  /** Lists a folder's files. A missing folder has none. */
  listFolder(path: string, branch: string): Promise<readonly FolderFile[]>;
  findPullTemplate(): Promise<string | null>;
  /** Downloads the image that `text/images.ts` found in an issue or pull request. Returns null if that fails. */
  downloadImage(issue: number, id: string): Promise<Uint8Array | null>;
  /**
   * Downloads a file from this server. Returns null if that fails. Sends the token only if `isPrivate`: in a public
   * repository, a stranger could link to a private file.
   */
  downloadAttachment(url: string, isPrivate: boolean): Promise<Uint8Array | null>;
  /** Uploads a picture for the text of a pull request, and returns its address. */
  uploadPicture(pull: number, picture: Picture): Promise<string>;
  /** Removes an uploaded picture. Only a forge that shows unused ones below the text needs this. */
  removePicture?(pull: number, url: string): Promise<void>;
  /** Returns the rules for pushing to `branch` and for merging it into `base`. */
  fetchCommitRules?(branch: string, base: string): Promise<CommitRules>;
  /** Returns another branch name for an issue if a rule forbids the usual one. Throws if no name is allowed. */
  findAlternativeBranch?(issue: number): Promise<string | null>;
}

/** In a forge's comparison, a tag can win over a branch of the same name. @throws ForgeError */
export async function findMergeBaseWithBranch(
  host: CodeHost,
  branch: string,
  commit: CommitId,
): Promise<CommitId | null> {
  const tip = await host.findBranch(branch);
  return tip && host.findMergeBase(tip.commit, commit);
}
