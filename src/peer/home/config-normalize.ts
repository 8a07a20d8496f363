import { parseUsd } from '../../base/user-input/amount.ts';
import { parseList } from '../../base/user-input/list.ts';

type Normalizer = (value: unknown) => unknown;

/** Creates a normalizer for a list setting. Users may write the list as one string, such as `"backend, testing"`. */
const createListNormalizer =
  (
    splitOptions: Parameters<typeof parseList>[1],
    normalizeItem: (item: string) => string = (item) => item,
  ): Normalizer =>
  (value) => {
    const items = typeof value === 'string' ? parseList(value, splitOptions) : value;
    return Array.isArray(items)
      ? items.map((item) => (typeof item === 'string' ? normalizeItem(item.trim()) : item))
      : items;
  };
const splitOnSpaces = { spaces: true };
const toLowerCase = (text: string): string => text.toLowerCase();

/**
 * Extracts the host from a URL such as `https://example.org/`, and converts curl's `.example.org` to `*.example.org`.
 */
const normalizeHost = (text: string): string =>
  text
    .replace(/^https?:\/\//i, '')
    .replace(/\/$/, '')
    .replace(/^\.(?=\w)/, '*.');

/** Accepts a bare port written as a number. */
const normalizePort: Normalizer = (value) => (typeof value === 'number' ? `${value}` : value);

/** Accepts a number written in quotes. */
const normalizeNumber: Normalizer = (value) =>
  typeof value === 'string' && /^\s*\d+(?:\.\d+)?\s*$/.test(value) ? Number(value) : value;

const normalizeUsd: Normalizer = (value) => (typeof value === 'string' ? (parseUsd(value) ?? value) : value);

const normalizers: Readonly<Record<string, Normalizer>> = {
  name: (value) => (typeof value === 'string' ? value.trim() : value),
  specialties: createListNormalizer(splitOnSpaces, toLowerCase),
  executors: createListNormalizer(splitOnSpaces, toLowerCase),
  labels: createListNormalizer({}),
  listen: createListNormalizer(splitOnSpaces),
  peers: createListNormalizer(splitOnSpaces),
  allowHosts: createListNormalizer(splitOnSpaces, normalizeHost),
  allowPaths: createListNormalizer({}),
  passEnv: createListNormalizer(splitOnSpaces),
  capacity: normalizeNumber,
  maxFixes: normalizeNumber,
  dailyBudgetUsd: normalizeUsd,
  meshDailyBudgetUsd: normalizeUsd,
  http: normalizePort,
  webhook: normalizePort,
};

/** Converts the lenient forms that users write in config.json to the forms that the schema expects. */
export function normalizeConfig(raw: unknown): unknown {
  if (typeof raw !== 'object' || raw === null || Array.isArray(raw)) return raw;
  // Treat `null` as unset.
  const entries = Object.entries(raw).filter(([, value]) => value !== null);
  return Object.fromEntries(entries.map(([name, value]) => [name, normalizers[name]?.(value) ?? value]));
}
