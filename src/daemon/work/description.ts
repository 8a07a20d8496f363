import { join } from 'node:path';
import { readOutput } from '../../agents/description/output.ts';
import { maxTextLength } from '../../agents/description/section.ts';
import { withNotices } from '../../agents/description/update-text.ts';
import { clip } from '../../base/lines.ts';
import { toTarget } from '../../forge/text/markdown/rewrite.ts';
import { restoreFolder } from '../../git/commit/bundle.ts';
import { type BundlePack, importPack } from '../../git/local/bundle-pack.ts';
import type { RouteReply } from '../../peer/control/routes.ts';

/** Reads the agent's description from saved work. The page cannot load pictures from a forge, which may need a login. */
export async function readDescription(
  pack: BundlePack,
  gitDir: string,
  scratch: string,
): Promise<RouteReply<'diff'>['description']> {
  if (pack.outputCommit === null) return undefined;
  const folder = join(scratch, 'output');
  await importPack(pack, { gitDir });
  await restoreFolder(pack.outputCommit, { gitDir, folder, scratch, signal: AbortSignal.timeout(60_000) });
  const { body, pictures, notices } = await readOutput(folder);
  const urls = [...pictures].map(([target, { type, bytes }]) => [
    target,
    `data:${type};base64,${Buffer.from(bytes).toString('base64')}`,
  ]);
  // The page shows HTML as text.
  const text = clip(body, maxTextLength).replaceAll(
    /<img\s[^<>]*?\bsrc=["']([^"'<>]+)["'][^<>]*>/gi,
    (tag, src: string) => (pictures.has(toTarget(src)) ? `![](${toTarget(src)})` : tag),
  );
  return { text: withNotices(text, notices), pictures: Object.fromEntries(urls) };
}
