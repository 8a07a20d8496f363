import type { Tone } from '../text/tone.ts';

export interface ReportRow {
  /**
   * Tells a renderer where the row belongs.
   *
   * - `message`: the agent's own words, in Markdown of any length.
   * - `evidence`: what the checks have found.
   * - `state`: how far the work is, and what it has cost.
   * - `terminal`: what the web page offers as a button or a link, such as the command for the next step.
   */
  readonly topic: 'message' | 'evidence' | 'state' | 'terminal';
  readonly label: string;
  /** What `text` is about, such as the command of a check. It comes from the repository. */
  readonly subject?: string;
  readonly text: string;
  readonly tone: Tone;
  /** The rows that this row sums up, for a reader who asks for them. */
  readonly folded?: readonly ReportRow[];
}

/** Returns a function that makes one row of the topic, or none if there is no text. */
export const rowMakerFor =
  (topic: ReportRow['topic']) =>
  (label: string, text: string | false | null | undefined, tone: Tone = 'plain'): readonly ReportRow[] =>
    text ? [{ topic, label, text, tone }] : [];

export const rowText = ({ subject, text }: ReportRow): string => (subject === undefined ? text : `${subject}: ${text}`);

/** The headings of the rows with the topic `message`, by their label. */
export const messageTitles: Readonly<Record<string, string>> = {
  plan: 'The plan',
  question: 'The agent asks',
  answer: 'The answer',
  'last words': 'Why the checks still fail',
  summary: 'What it does',
  message: 'The agent’s last message',
  update: 'The latest change',
  repairs: 'What agents said about their repairs',
};

/** In a column of labels, a run of rows with one label shows it once. */
export const withoutRepeatedLabels = <Row extends { readonly label: string }>(
  rows: readonly Row[],
): readonly (Omit<Row, 'label'> & { label: string })[] =>
  rows.map((row, index) => (row.label === rows[index - 1]?.label ? { ...row, label: '' } : row));
