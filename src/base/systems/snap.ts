/**
 * A program from snap is a link to `/usr/bin/snap`, which asks snapd to set up a confinement of its own. That fails in a
 * sandbox, so such a program counts as missing there.
 */
export const isSnapFolder = (folder: string): boolean => /\/snap\/bin\/*$/.test(folder);
