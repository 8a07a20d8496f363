import { pluralize } from '../base/console-text.ts';
import { listMeshNotices, type MeshNotice } from '../view/notices/mesh-notices.ts';
import type { MeshStatus } from '../view/notices/mesh-status.ts';
import { nowMs } from './live.ts';
import { Line } from './text.tsx';

/** With more, a phone would show no work without scrolling. */
const maxUnfolded = 3;

const toParagraph = ({ text, tone }: MeshNotice) => (
  <p key={text} class={`notice ${tone}`}>
    <Line text={text} />
  </p>
);

/** They stand above the work, because a phone shows the PCs only far below. What needs the user is never folded. */
export function MeshNotices({ status }: { status: MeshStatus }) {
  const notices = listMeshNotices(status, nowMs());
  const folded = notices.slice(maxUnfolded).filter(({ tone }) => tone !== 'act');
  return (
    <>
      {notices.filter((notice) => !folded.includes(notice)).map(toParagraph)}
      {folded.length > 0 && (
        <details class="notices">
          <summary>{pluralize(folded.length, 'more notice')}</summary>
          {folded.map(toParagraph)}
        </details>
      )}
    </>
  );
}
