/** `.peer/checks.yml` is written for the mesh alone, so no forge reports its mistakes. The peer does, with their line. */
import { isMap, isNode, isScalar, LineCounter, parseDocument } from 'yaml';
import { z } from 'zod';
import { messageOf } from '../../../base/exit.ts';
import { jobSchema, serviceSchema, stepSchema } from './syntax.ts';

/** The check for duplicate keys takes quadratic time. */
const maxChars = 64 * 1024;

const scalar = z.union([z.string(), z.number(), z.boolean(), z.null()], 'expected a single value');
const env = z.record(z.string(), scalar, 'expected lines of "NAME: value"').nullish();
const anything = z.unknown().optional();
const timeout = {
  'timeout-minutes': z
    .unknown()
    .refine((value) => Number(value) > 0 || String(value).includes('${{'), 'expected a number of minutes, such as 30')
    .optional(),
};

/**
 * Web pages and chats indent with these. Neither YAML nor a shell takes them for a space. After a character of a script
 * such as Japanese, they are ordinary text.
 */
const oddSpace = /(?<=^|[\t\n -~])[\u00a0\u2000-\u200a\u202f\u3000]/;
const oddSpaceMistake = 'replace the no-break or other special space with a plain space';
const hasOddSpace = (code: string): boolean => oddSpace.test(code.replaceAll(/"[^"]*"|'[^']*'|#.*/g, ''));
/** A here-document is text, in which such a space may be meant. */
const run = scalar
  .refine((code) => `${code ?? ''}`.trim() !== '', 'expected a command, such as "npm test"')
  .refine((code) => !hasOddSpace(`${code}`.split('<<', 1)[0] ?? ''), oddSpaceMistake)
  .optional();

const service = z.strictObject({
  ...serviceSchema.shape,
  image: z.string('expected an image, such as postgres:17'),
  env,
  ports: z.array(scalar, 'expected a list, such as ["5432:5432"]').optional(),
  options: anything,
  credentials: anything,
});

const step = z
  .strictObject({ ...stepSchema.shape, ...timeout, env, run, parallel: anything }, 'expected "run" or "uses"')
  .refine(
    (one) => ['run', 'uses', 'parallel', 'wait', 'wait-all', 'cancel'].filter((key) => key in one).length === 1,
    'expected either "run" or "uses"',
  );

const job = z
  .strictObject(
    {
      ...jobSchema.shape,
      ...timeout,
      env,
      services: z
        .record(
          z.string(),
          z.preprocess((one) => (typeof one === 'string' ? { image: one } : one), service),
          'expected a name for each service',
        )
        .nullish(),
      steps: z.array(step, 'expected a list of steps').optional(),
    },
    'expected a job with "steps"',
  )
  .refine(({ steps = [], uses }) => steps.length > 0 || uses !== undefined, 'expected "steps"');

const fileSchema = z.strictObject(
  {
    name: anything,
    on: anything,
    permissions: anything,
    concurrency: anything,
    defaults: anything,
    env,
    jobs: z.object({ test: job }, 'expected a job named "test"').catchall(job),
  },
  'expected "jobs"',
);

/** Returns the first mistake, such as `line 4: unknown key "step"`, or null. */
export function findMistake(content: string): string | null {
  if (content.length > maxChars) return `it has more than ${maxChars / 1024} KiB`;
  if (content.includes('\0')) return 'it is not saved as UTF-8';
  const mistake = findSyntaxMistake(content);
  return mistake && (findPastingMistake(content) ?? mistake);
}

/** Finds what copying from a web page or a chat leaves behind. The parser would report only its consequences. */
function findPastingMistake(content: string): string | null {
  const lines = content.split('\n');
  const fence = lines.findIndex((line) => /^(?:```|~~~)/.test(line));
  if (fence >= 0) return `line ${fence + 1}: remove the Markdown fence around the YAML`;
  const spaced = lines.findIndex((line) => /^[\s-]*(?:[\w-]+:\s*)?/.exec(line)?.[0].match(oddSpace));
  return spaced >= 0 ? `line ${spaced + 1}: ${oddSpaceMistake}` : null;
}

function findSyntaxMistake(content: string): string | null {
  const lineCounter = new LineCounter();
  const document = parseDocument(content, { lineCounter, merge: true, prettyErrors: false });
  const at = (offset: number | undefined, text: string) =>
    `line ${lineCounter.linePos(offset ?? 0).line || 1}: ${text}`;
  const [error] = document.errors;
  if (error !== undefined) return at(error.pos[0], error.message);
  /** A key that is missing has the place of its parent. */
  const offsetOf = (path: readonly PropertyKey[]): number | undefined => {
    if (path.length === 0) return 0;
    const parent = document.getIn(path.slice(0, -1), true);
    const node = isMap(parent)
      ? parent.items.find(({ key }) => isScalar(key) && key.value === path.at(-1))?.key
      : document.getIn(path, true);
    return isNode(node) ? node.range?.[0] : offsetOf(path.slice(0, -1));
  };
  try {
    const issues = fileSchema.safeParse(document.toJS()).error?.issues ?? [];
    // A misspelt key also leaves the right one missing.
    const issue = issues.find(({ code }) => code === 'unrecognized_keys') ?? issues[0];
    if (issue === undefined) return null;
    if (issue.code === 'unrecognized_keys')
      return at(offsetOf([...issue.path, ...issue.keys.slice(0, 1)]), `unknown key "${issue.keys[0]}"`);
    const key = issue.path.findLast((one) => typeof one === 'string');
    return at(offsetOf(issue.path), key === undefined ? issue.message : `${key}: ${issue.message}`);
  } catch (thrown) {
    return messageOf(thrown);
  }
}
