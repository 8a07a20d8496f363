import { basename, posix } from 'node:path';
import { shellQuote } from '../../../base/console-text.ts';
import { createCommand, type ProjectCommand } from '../../../ecosystems/ecosystem.ts';
import type { AttemptPaths, Sandbox } from '../../../sandbox/sandbox.ts';
import type { Pipeline } from '../../pipeline.ts';
import { runnerTempOf } from '../shell/runner-folders.ts';

/**
 * Returns the commands that put the other repositories where CI's `actions/checkout` would. They run before the
 * install, because a manifest may name such a path. Each place is a symlink, so the clone gets no file of the repository.
 */
export function listCheckoutCommands(
  { otherCheckouts = [] }: Pipeline,
  sandbox: Sandbox,
  paths: AttemptPaths,
): readonly ProjectCommand[] {
  const cloneDir = sandbox.toSandboxPath(paths.clone, paths);
  const temp = runnerTempOf(sandbox, cloneDir);
  const lines = otherCheckouts.flatMap(({ slug, ref, path, ownPath }) => {
    const other = paths.others?.find((one) => one.slug.toLowerCase() === slug.toLowerCase());
    if (other === undefined) return [];
    const copy = sandbox.toSandboxPath(other.dir, paths);
    const source = ref === null ? copy : posix.join(temp, 'checkouts', encodeURIComponent(ref), basename(copy));
    const [from, to] = [other.mirrorDir, source].map(shellQuote);
    const shortRef = shellQuote(ref?.replace(/^refs\/heads\//, '') ?? '');
    const clone = `[ -e ${to} ] || { git clone -q --shared ${from} ${to} && git -C ${to} checkout -q ${shortRef} --; }`;
    // A step may go there from the workspace, or with `..` from the clone's real folder.
    const places = [
      posix.join(cloneDir, posix.relative(`/${ownPath}`, `/${path}`)),
      ...(ownPath === '.' ? [] : [posix.join(temp, 'workspace', path)]),
    ].filter((place) => !place.startsWith(posix.join(temp, 'workspace', ownPath, '/')));
    const links = places.map(
      (place) =>
        `{ [ -e ${shellQuote(place)} ] || { mkdir -p ${shellQuote(posix.dirname(place))} && ln -sfn ${to} ${shellQuote(place)}; }; }`,
    );
    return [[[...(ref === null ? [] : [`{ ${clone}; }`]), ...links].join(' && '), slug] as const];
  });
  return [...new Map(lines)].map(([line, slug]) => createCommand({ folder: '' }, `check out ${slug}`, line));
}
