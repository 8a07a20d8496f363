/**
 * Reads the parts of a plan:
 *
 *     ## Part 2: Add the page
 *     Specialty: frontend
 *     After: 1
 *
 *     Text.
 */
import { Limits } from '../values/limits.ts';
import { specialtyPattern } from '../values/names.ts';

export interface Part {
  /** Its position in the plan, from 1. */
  readonly number: number;
  readonly title: string;
  /** A preference, like a label. */
  readonly specialties: readonly string[];
  /** The parts that must be done first. */
  readonly after: readonly number[];
  readonly text: string;
}

/** Either list is empty. Both are for an ordinary plan. Each mistake is a sentence that names its section. */
export interface PlanParts {
  readonly parts: readonly Part[];
  readonly mistakes: readonly string[];
}

export function parseParts(plan: string): PlanParts {
  const sections = splitSections(plan);
  if (sections.length < 2) return { parts: [], mistakes: [] };
  const read = sections.map(readSection);
  const parts = read.map(({ part }) => part);
  const mistakes = read.flatMap(({ part, problems }, index) =>
    [...problems, ...findProblems(part, index + 1, parts)].map(
      (problem) => `"Part ${part.number}: ${part.title.slice(0, 60)}" ${problem}.`,
    ),
  );
  return { parts: mistakes.length === 0 ? parts : [], mistakes };
}

/** Groups the parts by the earliest turn in which they can run. The parts of one turn do not wait for each other. */
export function turnsOf<T extends Pick<Part, 'number' | 'after'>>(parts: readonly T[]): readonly (readonly T[])[] {
  const turns: (readonly T[])[] = [];
  for (let rest = parts; rest.length > 0;) {
    const waiting = new Set(rest.map(({ number }) => number));
    const turn = rest.filter(({ after }) => !after.some((number) => waiting.has(number)));
    if (turn.length === 0) throw new Error('bug: parts wait in a circle');
    turns.push(turn);
    rest = rest.filter((part) => !turn.includes(part));
  }
  return turns;
}

interface Line {
  readonly text: string;
  /** The level of a heading. Null for any other line, and for all lines of a code block. */
  readonly level: number | null;
  /** The words of a heading, without its markup. */
  readonly heading: string;
}

interface Section {
  readonly number: number;
  readonly title: string;
  readonly lines: readonly string[];
}

/** A line that is all bold serves as a heading below the six of Markdown. */
const boldLevel = 7;
const partHeadingPattern = /^part[ \t]+(\d{1,4})[ \t]*(?:[:.–—-](.*))?$/i;

/** Takes off bold markup at the start of a line. The title keeps its own, as in `__init__` or `src/**`. */
const withoutBold = (text: string): string =>
  text.replace(/^(\*\*|__)(.*)\1$/, '$2').replace(/^(\*\*|__)(.*?)\1/, '$2');

function readLines(plan: string): readonly Line[] {
  let fence: string | null = null;
  return plan.split(/\r\n?|\n/).map((text) => {
    const [, marks, rest = ''] = /^\s*(`{3,}|~{3,})(.*)/.exec(text) ?? [];
    const isCode = fence !== null;
    if (fence === null) fence = marks === undefined || rest.includes('`') ? null : marks;
    else if (marks?.startsWith(fence) && rest.trim() === '') fence = null;
    const [, hashes, words] = /^ {0,3}(#{1,6})[ \t](.*)/.exec(text) ?? [];
    const isBold = /^(\*\*|__).+\1$/.test(text.trimEnd());
    const level = isCode ? null : (hashes?.length ?? (isBold ? boldLevel : null));
    return { text, level, heading: withoutBold((words ?? text).replace(/ #+ *$/, '').trim()) };
  });
}

/** A section ends at the next part, or at a heading such as `## Risks` that belongs to the whole plan. */
function splitSections(plan: string): readonly Section[] {
  const lines = readLines(plan);
  const candidates = lines.filter(({ level, heading }) => level !== null && partHeadingPattern.test(heading));
  // Beside real headings, a bold line is only an overview.
  const topLevel = Math.min(...candidates.map(({ level }) => level ?? boldLevel));
  const starts = candidates.filter(({ level }) => level !== boldLevel || topLevel === boldLevel);
  return starts.map((start) => {
    const [, number, title = ''] = partHeadingPattern.exec(start.heading) ?? [];
    const rest = lines.slice(lines.indexOf(start) + 1);
    const isEnd = (line: Line): boolean =>
      starts.includes(line) || (line.level !== null && line.level !== boldLevel && line.level <= topLevel);
    const end = rest.findIndex(isEnd);
    const own = end < 0 ? rest : rest.slice(0, end);
    return { number: Number(number), title: withoutBold(title.trim()), lines: own.map(({ text }) => text) };
  });
}

function readSection({ number, title, lines }: Section): { readonly part: Part; readonly problems: string[] } {
  const fields = lines.map((line) => /^(?:- )?(specialty|after) ?:(.*)/i.exec(line.replaceAll(/[*_`]/g, '').trim()));
  const textStart = lines.findIndex((line, index) => line.trim() !== '' && fields[index] === null);
  const head = textStart < 0 ? fields : fields.slice(0, textStart);
  const valuesOf = (name: string): readonly string[] =>
    head
      .flatMap((field) => (field?.[1]?.toLowerCase() === name ? (field[2] ?? '').toLowerCase() : []))
      .flatMap((value) => value.replace(/\.$/, '').split(/,|&|\band\b/))
      .map((value) => value.trim())
      .filter((value) => !/^(?:none|nothing|[–—-]|)$/.test(value));
  const specialties = valuesOf('specialty');
  const after = valuesOf('after').flatMap((value) => value.replace(/^parts? ?|#/g, '').split(/\s+/));
  const isNumber = (value: string): boolean => /^\d{1,4}$/.test(value);
  const problems = [
    specialties.some((name) => !specialtyPattern.test(name)) && 'needs a name such as `backend` in `Specialty`',
    !after.every(isNumber) && 'needs numbers such as `1, 2` in `After`',
  ];
  const part = {
    number,
    title,
    specialties: [...new Set(specialties)].slice(0, Limits.specialties),
    after: [...new Set(after.filter(isNumber).map(Number))].sort((a, b) => a - b),
    text: textStart < 0 ? '' : trimBlankLines(lines.slice(textStart)).join('\n'),
  };
  return { part, problems: problems.filter((problem) => problem !== false) };
}

/** A rule between two sections is no text. */
const trimBlankLines = (lines: readonly string[]): readonly string[] =>
  lines.slice(0, lines.findLastIndex((line) => !/^[\s*_-]*$/.test(line)) + 1);

function findProblems(part: Part, position: number, parts: readonly Part[]): readonly string[] {
  const unknown = part.after.filter((number) => !parts.some((other) => other.number === number));
  const problems = [
    position === Limits.parts + 1 && `is one too many: a plan has at most ${Limits.parts} parts`,
    part.number !== position && `must have the number ${position}, which is its position`,
    part.title === '' && 'has no title',
    part.title.length > Limits.partTitle && `has a title of over ${Limits.partTitle} characters`,
    part.text === '' && 'has no text',
    unknown.length > 0 && `names ${unknown.join(' and ')} in \`After\`, and there is no such part`,
    waitsForItself(part, parts) && 'waits for itself: the lines `After` form a circle',
  ];
  return problems.filter((problem) => problem !== false);
}

function waitsForItself(part: Part, parts: readonly Part[]): boolean {
  const awaited = new Set(part.after);
  // The loop also visits the numbers that it adds.
  for (const number of awaited)
    for (const next of parts.find((other) => other.number === number)?.after ?? []) awaited.add(next);
  return awaited.has(part.number);
}
