import { useLayoutEffect } from 'preact/hooks';
import type { Work } from '../view/work.ts';

export const filterId = 'filter';

export const hrefOf = ({ id }: Work): string => `#/tasks/${id}`;

export const isWebUrl = (url: string | null | undefined): url is string => /^https?:\/\//.test(url ?? '');

/** The rows of the list, without those in a closed group. */
const listRows = (): readonly HTMLAnchorElement[] => [
  ...document.querySelectorAll<HTMLAnchorElement>('nav a.card:not(details:not([open]) a)'),
];

/** In the list alone, moves the focus. Beside open work, opens its neighbour. */
function move(delta: 1 | -1, openWork: Work | undefined): void {
  const rows = listRows();
  const index = rows.findIndex((row) => (openWork ? row.hash === hrefOf(openWork) : row === document.activeElement));
  const next = rows[index < 0 ? 0 : index + delta];
  if (openWork) next?.click();
  else next?.focus();
  next?.scrollIntoView({ block: 'nearest' });
}

function openOnForge(work: Work | undefined): void {
  const url = work?.pull?.url ?? work?.origin.issueUrl;
  if (isWebUrl(url)) open(url, '_blank', 'noreferrer');
}

/** Gives the page the keys of the live screen. None of them changes anything in the mesh. */
export function useKeys(pieces: readonly Work[], openWork: Work | undefined): void {
  useLayoutEffect(() => {
    const findFocused = () => pieces.find((work) => hrefOf(work) === document.activeElement?.getAttribute('href'));
    const pageKeys: Readonly<Record<string, () => void>> = {
      j: () => move(1, openWork),
      k: () => move(-1, openWork),
      o: () => openOnForge(openWork ?? findFocused()),
      '/': () => document.getElementById(filterId)?.focus(),
      Escape: () => location.assign('#/'),
    };
    const filterKeys: typeof pageKeys = { Enter: () => listRows()[0]?.focus() };
    const onKeyDown = (event: KeyboardEvent): void => {
      if (event.ctrlKey || event.metaKey || event.altKey || event.isComposing) return;
      const field = document.activeElement?.closest('input, textarea');
      if (field && field.id !== filterId) return;
      const action = (field ? filterKeys : pageKeys)[event.key];
      if (action === undefined) return;
      event.preventDefault();
      action();
    };
    addEventListener('keydown', onKeyDown);
    return () => removeEventListener('keydown', onKeyDown);
  }, [pieces, openWork]);
}
