/** A list row. A null id marks a heading, which cannot be selected. */
export interface ListRow {
  readonly id: string | null;
}

export interface Cursor {
  readonly id: string | null;
  /** The last known index of the selected row. */
  readonly index: number;
  /** The index of the first visible row. */
  readonly scrollTop: number;
}

export const initialCursor: Cursor = { id: null, index: 0, scrollTop: 0 };

/**
 * Updates the cursor after the rows have changed. The cursor stays on the selected row. If that row is gone, the cursor
 * moves to the nearest one. Scrolls to keep the selection visible.
 */
export function reconcileCursor(cursor: Cursor, rows: readonly ListRow[], height: number): Cursor {
  const selectedIndex = rows.findIndex(({ id }) => id !== null && id === cursor.id);
  return selectedIndex >= 0
    ? cursorAt(cursor, rows, selectedIndex, height)
    : cursorAt(cursor, rows, findNearestSelectable(rows, cursor.index, 1), height);
}

/** Moves the cursor by `delta` rows, clamped to the list. A jump, as by a page, scrolls the list just as far. */
export function moveCursor(cursor: Cursor, rows: readonly ListRow[], delta: number, height: number): Cursor {
  const index = Math.min(rows.length - 1, Math.max(0, cursor.index + delta));
  const scrollTop = cursor.scrollTop + (Math.abs(delta) > 1 ? index - cursor.index : 0);
  return cursorAt({ ...cursor, scrollTop }, rows, findNearestSelectable(rows, index, Math.sign(delta)), height);
}

/** Returns the index of the selectable row nearest to `index`, searching in `direction` first. */
function findNearestSelectable(rows: readonly ListRow[], index: number, direction: number): number {
  for (const step of [direction || 1, -direction || -1]) {
    for (let position = Math.min(index, rows.length - 1); position >= 0 && position < rows.length; position += step)
      if (rows[position]?.id !== null) return position;
  }
  return 0;
}

function cursorAt({ scrollTop: previousTop }: Cursor, rows: readonly ListRow[], index: number, height: number): Cursor {
  // When scrolling to a group's first row, also show its heading.
  const firstRequiredIndex = rows[index - 1]?.id === null ? index - 1 : index;
  const scrollTop = Math.max(Math.min(previousTop, firstRequiredIndex, rows.length - height), index - height + 1, 0);
  return { id: rows[index]?.id ?? null, index, scrollTop };
}
