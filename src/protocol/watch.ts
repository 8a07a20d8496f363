import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import { z } from 'zod';
import { extensible } from './values/bounds.ts';
import { editSchema } from './values/edits.ts';
import { commitIdSchema, wallMsSchema } from './values/ids.ts';
import { Limits } from './values/limits.ts';
import { budgetSchema } from './values/schemas.ts';

declare const brand: unique symbol;
/** Identifies a watched repository: `owner/name` in lower case. */
export type WatchKey = string & { readonly [brand]: 'WatchKey' };

/** A GitHub account or repository. Shown on terminals and used in addresses. */
const slugSchema = z
  .string()
  .max(100)
  .regex(/^[A-Za-z0-9_.-]+$/);

/** Such as `dependabot[bot]`. */
const botLoginSchema = z
  .string()
  .max(100)
  .regex(/^[A-Za-z0-9_.[\]-]+$/);

/** In bytes. The first version keeps new fields only if they are small. */
export const watchBaseSchema = z
  .string()
  .min(1)
  .max(Limits.watchBase)
  .refine((name) => utf8ToBytes(name).length <= Limits.watchBase, `at most ${Limits.watchBase} bytes expected`);

export const watchKeySchema = z
  .string()
  .max(201)
  .regex(/^[a-z0-9_.-]+\/[a-z0-9_.-]+$/) as unknown as z.ZodType<WatchKey>;

/** A repository whose issues start work automatically. */
export const watchSchema = extensible({
  /** Both as GitHub spells them. GitHub ignores case, so `WatchKey` is in lower case. */
  owner: slugSchema,
  name: slugSchema,
  /** The label that starts work on an issue. */
  label: z.string().min(1).max(Limits.label),
  /** Earlier events start nothing. By GitHub's clock. */
  since: wallMsSchema,
  /** The only bots whose labels and comments start work. */
  bots: z
    .array(extensible({ login: botLoginSchema, id: z.int().positive() }))
    .max(Limits.botsPerWatch)
    .readonly(),
  /** What an issue's task and all work on its pull request may cost together. Null = no limit. */
  budgetUsd: budgetSchema.nullable(),
  /** The branch that pull requests go to. Absent: the default branch. */
  base: watchBaseSchema.optional(),
  /** Whether GitHub merges the mesh's pull requests once the repository's rules allow it. Absent: no. */
  autoMerge: z.boolean().optional(),
  /** GitHub's id of it, which stays the same when it is renamed. Absent: no poller has read it yet. */
  id: z.int().positive().optional(),
  /** Its name before it was last renamed. Tasks from then have it in their keys. */
  formerly: watchKeySchema.optional(),
});
export type Watch = Readonly<z.infer<typeof watchSchema>>;

export const watchKeyOf = ({ owner, name }: Pick<Watch, 'owner' | 'name'>): WatchKey =>
  `${owner}/${name}`.toLowerCase() as WatchKey;

/** How a peer's advert names a watched repository that it can read. */
export const pollIdOf = (key: WatchKey): string => bytesToHex(sha256(utf8ToBytes(key))).slice(0, 16);
export const pollIdSchema = z.string().regex(/^[0-9a-f]{16}$/);

/** The last edit of one watch. `watch` is null if it was removed: an older edit must not bring it back. */
export const watchEntrySchema = extensible({
  key: watchKeySchema,
  edit: editSchema,
  watch: watchSchema.nullable(),
});
export type WatchEntry = Readonly<z.infer<typeof watchEntrySchema>>;

/** The state of a pull request that the mesh has opened, as the repository's poller last saw it. */
export const pullFactsSchema = extensible({
  repository: watchKeySchema,
  number: z.int().positive(),
  state: z.enum(['open', 'closed', 'merged']),
  /** The checks of the newest commit. Null if it has none. */
  checks: z.enum(['running', 'passed', 'failed']).nullable().catch(null),
  /** What the reviewers decided. Null if they have not decided. */
  review: z.enum(['approved', 'changes-requested']).nullable().catch(null),
  /** Whether a person has stopped the work on it. */
  isStopped: z.boolean(),
  /** Its newest commit. Absent: it is closed, or an older peer has read it. */
  head: commitIdSchema.optional(),
  /** What only a person can do before it is merged, such as `a review by @acme/web`. Absent: nothing is known. */
  waitsFor: z.string().max(Limits.waitsFor).optional(),
  /** When it was merged or closed, by GitHub's clock, and by whom. Absent: not known. */
  endedAt: wallMsSchema.optional(),
  endedBy: z.string().max(100).optional(),
  /**
   * Set if it needed nothing at that time: a hash of what GitHub and the mesh showed. A poller that computes the same one
   * need not read it.
   */
  digest: z.string().max(32).optional(),
  at: wallMsSchema,
});
export type PullFacts = Readonly<z.infer<typeof pullFactsSchema>>;

export const pullIdOf = ({ repository, number }: Pick<PullFacts, 'repository' | 'number'>): string =>
  `${repository}!${number}`;
