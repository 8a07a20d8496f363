import { z } from 'zod';
import { baseSetupSchema } from '../../../git/base/bases.ts';

const pathsSchema = z.array(z.string()).readonly();

/** What is installed for one project. Paths are relative to the clone. */
const installSchema = z.object({
  /** Describes everything that the install depended on. */
  key: z.string(),
  /** When it has started. Absent in a record of 0.10.0. */
  atMs: z.number().optional(),
  /** When it has run, if no lock file has chosen its versions. */
  unlockedAtMs: z.number().optional(),
  /** The name of the fallback that it has needed. */
  fallback: z.string().optional(),
  /** The dependencies whose install scripts npm has skipped. */
  skippedScripts: pathsSchema.optional(),
  /** The lock files that the install would rewrite. */
  outdatedLocks: pathsSchema,
  /** The files and folders that hold its third-party packages. */
  packagePaths: pathsSchema,
  /** What the packages' install scripts have added to the cache folders, relative to the home. */
  homePaths: pathsSchema,
  /** What the repository's own scripts and builds have added inside `packagePaths`. */
  ownPaths: pathsSchema,
  /** Whether they have also changed a file of a package. Only a new install undoes that. */
  hasEditedPackages: z.boolean(),
  /** What the packages' scripts have generated elsewhere in the clone, and the hash of the files that they could read. */
  generated: z.object({ paths: pathsSchema, treeHash: z.string() }).optional(),
  /** Whether the part of the install that depends on the sources is up to date. */
  isRefreshed: z.boolean(),
});
export type Install = z.infer<typeof installSchema>;

/** What the warm checkout remembers of its setup. */
export const setupRecordSchema = baseSetupSchema.extend({
  /** By project id. */
  installs: z.record(z.string(), installSchema),
  /** What the user's own setup command has made. */
  customPaths: pathsSchema,
  /** The ids of the projects that are built. */
  built: pathsSchema,
  /** What the build steps of CI have made, by the folder and script of the step. */
  prepared: z.record(z.string(), pathsSchema),
});
export type SetupRecord = z.infer<typeof setupRecordSchema>;
export type Installs = SetupRecord['installs'];

/** A fresh clone gets the newest releases that its manifests allow, so an install without a lock file expires. */
export const maxUnlockedAgeMs = 24 * 60 * 60_000;

export const emptyRecord: SetupRecord = { installs: {}, customPaths: [], built: [], prepared: {} };

/** Part of a warm checkout's fingerprint. The warm checkout of an older format is made again. */
export const recordFormat = 6;
