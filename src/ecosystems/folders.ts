/** Matches folders whose manifests belong to others, or are data for tests. */
const foreignFolderPattern =
  /(?:^|\/)(?:node_modules|vendor|third[_-]?party|(?:__)?fixtures?(?:__)?|testdata|templates?|\.[^/]+)\//;

/** Matches folders whose projects are installed and checked only if a change touches them. `src/com/example` is none. */
const sideFolderPattern = /^(?:(?!src\/)[^/]+\/)*(?:_?examples?|samples?|docs?|website|bench(?:marks?)?|fuzz)\//;

export const isInSideFolder = (path: string): boolean => sideFolderPattern.test(path);

export const isInForeignFolder = (path: string): boolean => foreignFolderPattern.test(path);
