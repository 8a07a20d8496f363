/** Lays out the mesh's notices. */
import { pluralize } from '../../base/console-text.ts';
import { shorten, wrapToFit } from '../../base/text/width.ts';
import { groupHeadings } from '../../view/groups.ts';
import type { MeshNotice } from '../../view/notices/mesh-notices.ts';
import { type Line, span, toneStyles } from './terminal/text.ts';

function renderNotice({ text, tone }: MeshNotice, width: number, maxLines = Number.POSITIVE_INFINITY): readonly Line[] {
  const textWidth = Math.max(1, width - 3);
  const lines = wrapToFit(span(tone === 'act' ? `${groupHeadings.person}: ${text}` : text).text, textWidth);
  const shown =
    lines.length <= maxLines
      ? lines
      : [...lines.slice(0, maxLines - 1), shorten(lines.slice(maxLines - 1).join(' '), textWidth)];
  return shown.map((line, index) => [span(`${index === 0 ? ' ' : '   '}${line}`, ...toneStyles[tone])]);
}

/** Every notice in full. */
export const renderAllNotices = (notices: readonly MeshNotice[], width: number): readonly Line[] =>
  notices.length === 0
    ? [[span(' The mesh has no notices.', 'dim')]]
    : notices.flatMap((notice) => [...renderNotice(notice, width), []]);

/**
 * Shows as many notices as fit into `height` lines, and says how many more there are. Each gets one line, and the
 * spare lines go to the most important ones.
 */
export function renderTopNotices(notices: readonly MeshNotice[], width: number, height: number): readonly Line[] {
  const whole = notices.flatMap((notice) => renderNotice(notice, width));
  if (whole.length <= height) return whole;
  // What needs the user is of no use without its fix, so the first such notice takes its lines from the others.
  const [first] = notices;
  const reserved = first?.tone === 'act' ? renderNotice(first, width).length - 1 : 0;
  const shown = notices.slice(0, Math.max(1, height - 1 - reserved));
  let spareLines = Math.max(0, height - 1 - shown.length);
  const lines = shown.flatMap((notice) => {
    const own = renderNotice(notice, width, 1 + spareLines);
    spareLines -= own.length - 1;
    return own;
  });
  const hiddenCount = notices.length - shown.length;
  const more = hiddenCount === 0 ? '' : `${pluralize(hiddenCount, 'more notice')}. `;
  return [...lines, [span(` ${more}To read all notices in full, press n.`, 'dim')]];
}
