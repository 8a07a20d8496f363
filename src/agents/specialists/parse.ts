import { z } from 'zod';
import { clip, oneLine } from '../../base/lines.ts';
import { type FrontMatter, type ParseProblem, readFrontMatter } from '../../base/user-input/front-matter.ts';
import { parseList } from '../../base/user-input/list.ts';
import { Efforts } from '../../protocol/values/attempt/effort.ts';
import { specialtySchema } from '../../protocol/values/schemas.ts';
import { normalizeModelName, normalizeToolRule, unknownModelWarning } from './known-names.ts';
import type { Specialist } from './specialist.ts';

const maxDescriptionLength = 10_000;

/** A list of tools. Also accepts a map such as `{read: true}`, the format of other agent CLIs. */
const toolsSchema = z.union([z.string(), z.array(z.string()), z.record(z.string(), z.boolean())]).nullish();
/** Matches a tool map that only disables tools, optionally after `"*": true`. */
const denyOnlyToolMapSchema = z.object({ '*': z.literal(true).optional() }).catchall(z.literal(false));

/**
 * The front matter fields that are used. Claude Code's other fields (color, hooks, permissionMode, …) are allowed but
 * ignored.
 */
export const specialistFieldsSchema = z.object({
  name: z.coerce.string().nullish(),
  description: z.coerce.string().nullish(),
  tools: toolsSchema,
  disallowedTools: toolsSchema,
  model: z.string().nullish(),
  effort: z.enum(Efforts).nullish(),
});

export interface ParsedSpecialist {
  readonly specialist: Specialist;
  readonly nameLine: number;
  /** Warnings about values that were ignored, changed or are probably a mistake. */
  readonly warnings: readonly ParseProblem[];
}

/** The result for a file that defines no specialist, such as a README in the same folder. */
export interface SkippedSpecialistFile {
  readonly skipped: ParseProblem;
}

const skipFile = (line: number, message: string): SkippedSpecialistFile => ({ skipped: { line, message } });

/**
 * Parses a specialist file: Markdown with YAML front matter, in the format of Claude Code's subagents. Most invalid
 * fields only produce a warning. `fileName` has no extension, and is the specialist's default name.
 */
export function parseSpecialist(
  fileText: string,
  fileName: string,
): ParsedSpecialist | SkippedSpecialistFile | ParseProblem {
  const frontMatter = readFrontMatter(fileText);
  if (frontMatter === null) return skipFile(1, 'left out: it does not begin with --- and the name of a specialist');
  if ('message' in frontMatter) return frontMatter;
  const warnings: ParseProblem[] = [];
  const lineOf = (field: string): number => frontMatter.lineOf(field) ?? 1;
  const warn = (field: string, message: string): void =>
    void warnings.push({ line: lineOf(field), message: `${field}: ${message}` });

  for (const [key, field] of findMisspelledKeys(frontMatter)) warn(key, `has no effect: write ${field}`);
  const name = parseName(frontMatter, fileName, warn);
  if (name === null)
    return skipFile(lineOf('name'), `name: left out, because it has no letters from a to z: ${nameFormatHint}`);
  const { data: denyOnlyToolMap } = denyOnlyToolMapSchema.safeParse(frontMatter.values.tools);
  const tools = denyOnlyToolMap === undefined ? parseTools(frontMatter, 'tools', warn) : null;
  const listedDisallowedTools = parseTools(frontMatter, 'disallowedTools', warn);
  if (tools === undefined || listedDisallowedTools === undefined) {
    const field = tools === undefined ? 'tools' : 'disallowedTools';
    return { line: lineOf(field), message: `${field}: names expected, separated by commas or as a list: Read, Grep` };
  }
  if (tools !== null && tools.length > 0 && tools.every((tool) => normalizeToolRule(tool) === null))
    return skipFile(lineOf('tools'), 'tools: left out, because Claude Code has none of these tools');
  const prompt = frontMatter.body.trim();
  if (prompt === '')
    warnings.push({
      line: 1,
      message: 'there is no text below the front matter: its agents get no prompt of its own',
    });
  const description = parseDescription(frontMatter, prompt, warn);
  const disallowedTools = [
    ...(listedDisallowedTools ?? []),
    ...Object.keys(denyOnlyToolMap ?? {}).flatMap((tool) => normalizeToolRule(tool) ?? []),
  ];
  const model = parseModel(frontMatter, warn);
  const specialist = { name, description, prompt, model, ...parseEffort(frontMatter, warn), tools, disallowedTools };
  return { specialist, nameLine: lineOf('name'), warnings };
}

/**
 * Returns `[key, intended field]` for each misspelled key, such as `allowed-tools` or `Tools` for `tools`. Ignoring
 * such a key silently would give the agent all tools.
 */
const findMisspelledKeys = ({ values }: FrontMatter): readonly (readonly [string, string])[] =>
  Object.keys(values).flatMap((key) => {
    const normalizedKey = key.toLowerCase().replaceAll(/[^a-z]|^allowed/g, '');
    const field = Object.keys(specialistFieldsSchema.shape).find(
      (fieldName) => fieldName.toLowerCase() === normalizedKey,
    );
    return field === undefined || field in values ? [] : [[key, field]];
  });

type Warn = (field: string, message: string) => void;

const nameFormatHint = 'names have up to 40 lower-case letters, digits and dashes';

/**
 * Returns the specialist's name as a valid specialty (lower-case letters, digits and dashes), because tasks select
 * specialists by specialty. Falls back to the file name. Returns null if neither is usable.
 */
function parseName({ values }: FrontMatter, fileName: string, warn: Warn): string | null {
  const rawValue = specialistFieldsSchema.shape.name.safeParse(values.name).data ?? '';
  if (specialtySchema.safeParse(rawValue).success) return rawValue;
  const [name = ''] = [rawValue, fileName].map(toSpecialty).filter((candidate) => candidate !== '');
  if (name === '') return null;
  const explanation =
    rawValue === '' ? `missing, so it is called ${name} like its file` : `${oneLine(rawValue, 100)} becomes ${name}`;
  warn('name', `${explanation}: ${nameFormatHint}`);
  return name;
}

/** `Café Reviewer` → `cafe-reviewer` */
const toSpecialty = (text: string): string =>
  text
    .normalize('NFKD')
    .replaceAll(/\p{M}/gu, '')
    .toLowerCase()
    .replaceAll(/[^a-z\d]+/g, '-')
    .replace(/^-/, '')
    .slice(0, 40)
    .replace(/-$/, '');

/**
 * Returns the description, or the first line of the prompt if there is none. Converts escaped newlines, which are
 * common in generated files, to real newlines.
 */
function parseDescription({ values }: FrontMatter, prompt: string, warn: Warn): string {
  const rawValue = specialistFieldsSchema.shape.description.safeParse(values.description).data ?? '';
  const text = rawValue.replaceAll(String.raw`\n`, '\n').trim();
  if (text !== '') return clip(text, maxDescriptionLength);
  warn('description', 'missing');
  return oneLine(prompt.split('\n', 1)[0] ?? '', 200);
}

/**
 * Parses a tool list. Returns null if there is no restriction, and undefined if the value is invalid. The caller must
 * reject a file with an invalid value, because ignoring a restriction would allow too many tools.
 */
function parseTools({ values }: FrontMatter, field: 'tools' | 'disallowedTools', warn: Warn) {
  const parsed = specialistFieldsSchema.shape[field].safeParse(values[field]);
  if (!parsed.success) return undefined;
  const rules = toToolRules(parsed.data ?? '');
  // Accept `All tools` too: Claude Code displays that text for an unrestricted agent.
  const allowsAllTools = rules.includes('*') || /^all(?: tools)?$/i.test(rules.join(' '));
  if (parsed.data == null || parsed.data === '' || (field === 'tools' && allowsAllTools)) return null;
  const unknownRules = rules.filter((rule) => !isSafeToolRule(rule) || normalizeToolRule(rule) === null);
  if (unknownRules.length > 0) {
    const label = unknownRules.length === 1 ? 'unknown tool' : 'unknown tools';
    warn(
      field,
      `${label} ${oneLine(unknownRules.join(', '), 200)} ${unknownRules.length === 1 ? 'is' : 'are'} ignored`,
    );
  }
  // Keep unknown tools: a newer Claude Code may have them.
  return [...new Set(rules.filter(isSafeToolRule).map((rule) => normalizeToolRule(rule) ?? rule))];
}

/**
 * Accepts rules such as `Read`, `mcp__server__*` and `Bash(npm test:*)`. Rejects anything that an agent CLI could parse
 * as an option.
 */
const isSafeToolRule = (rule: string): boolean => /^[A-Za-z][\w.:*-]{0,199}(?:\([^()\n]{0,500}\))?$/.test(rule);

function toToolRules(rawValue: string | readonly string[] | Readonly<Record<string, boolean>>): readonly string[] {
  return typeof rawValue === 'string'
    ? parseList(rawValue, { spaces: true })
    : enabledNames(rawValue).flatMap((names) => parseList(names));
}

const enabledNames = (rawValue: readonly string[] | Readonly<Record<string, boolean>>): readonly string[] =>
  Array.isArray(rawValue)
    ? rawValue
    : Object.entries(rawValue).flatMap(([name, isAllowed]) => (isAllowed ? [name] : []));

function parseModel({ values }: FrontMatter, warn: Warn): string | null {
  const rawValue = values.model ?? '';
  if (typeof rawValue !== 'string' || !/^(?:[A-Za-z][\w.:@/[\]-]{0,199})?$/.test(rawValue)) {
    warn('model', "not the name of a model, so the agent's default is used: sonnet, opus, haiku or inherit expected");
    return null;
  }
  const model = normalizeModelName(rawValue);
  if (model === '' || model === 'inherit') return null;
  const warning = unknownModelWarning(model);
  if (warning !== null) warn('model', warning);
  return model;
}

function parseEffort({ values }: FrontMatter, warn: Warn): Pick<Specialist, 'effort'> {
  const text = String(values.effort ?? '').toLowerCase();
  const effort = Efforts.find((level) => level === text);
  if (effort === undefined && text !== '' && text !== 'inherit')
    warn('effort', `has no effect: one of ${Efforts.join(', ')} expected`);
  return effort === undefined ? {} : { effort };
}
