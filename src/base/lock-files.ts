/** Whether a package manager generates the file. Nobody reads it line by line. */
export const isLockFile = (path: string): boolean =>
  /(?:[.-]lock(?:b|file|\.(?:json|ya?ml|hcl))?|\bgo\.(?:work\.)?sum|\bnpm-shrinkwrap\.json)$/.test(path);
