import { formatElapsed, sanitizeLine, sanitizeName } from '../../base/console-text.ts';
import { ExitCodes } from '../../base/exit.ts';
import { locateHome } from '../../peer/home/home.ts';
import { flagNameOf, type Setting, settingRows, settings } from '../../peer/home/settings/table.ts';
import type { Context } from '../context.ts';
import type { JsonOutput } from '../output/json-output.ts';
import { print } from '../output/print.ts';
import { formatTable, joinSections, wrapLines } from '../output/table.ts';
import { readStartOptions } from '../start/saved-flags.ts';
import type { ConfigFlags, SettingKey } from './arguments.ts';
import { listRepositoryRows, type SettingRow } from './compare.ts';
import { formatValue, toShownValue } from './format-value.ts';
import { type MeshSettings, readMeshSettings } from './mesh-settings.ts';
import { resolveTarget } from './target.ts';

type Listing = JsonOutput['config list'];
type Row = Listing['settings'][number];

/** `peer config list` */
export async function listSettings(context: Context, key: SettingKey | undefined, flags: ConfigFlags): Promise<void> {
  const all = await collectListing(context);
  const isWanted = ({ setting }: Row): boolean => key === undefined || setting === key.name;
  const listing = { ...all, settings: all.settings.filter(isWanted), different: all.different.filter(isWanted) };
  print<'config list'>(
    { ...context, columns: null },
    flags.json,
    listing,
    formatListing(listing, key, context.columns),
  );
}

/** `peer config get`. Several PCs may each add a test command, so there may be several values. */
export async function getSetting(context: Context, key: SettingKey, flags: ConfigFlags): Promise<void> {
  const { name, field, names } = await resolveTarget(context, key, flags);
  const { default: defaultValue }: Setting = settings[name];
  const rows =
    names === null
      ? (await collectListing(context)).settings.filter(({ setting }) => setting === name)
      : listRepositoryRows(name, names, await readMeshSettings(context)).map((row) => ({
          value: toShownValue(row),
          flag: null,
        }));
  const fromFlag = rows.filter(({ flag }) => flag !== null);
  const values = (
    rows.length === 0 ? [defaultValue] : (fromFlag.length > 0 ? fromFlag : rows).map(({ value }) => value)
  )
    .map((value) => (field === null ? value : Object(value)[field]))
    .filter((value) => value !== undefined);
  if (values.length === 0) context.setExitCode(ExitCodes.failed);
  if (values.length > 0 || flags.json)
    print<'config get'>({ ...context, columns: null }, flags.json, { values }, values.map(formatValue).join('\n'));
}

async function collectListing(context: Context): Promise<Listing> {
  const { applying, different, expired, olderPcs, peer } = await readMeshSettings(context);
  const toRow = (row: SettingRow): Row => ({
    setting: row.setting,
    subject: row.subject,
    value: toShownValue(row),
    pc: row.from && {
      name: row.from.name,
      isOn: typeof peer === 'string' ? null : peer.reached.includes(row.from.peer),
      signedAt: new Date(row.from.signedAt).toISOString(),
    },
    flag: null,
  });
  return {
    path: locateHome(context.env).config,
    settings: [...(await listFlags(context)), ...applying.map(toRow), ...listMeshBudget(peer)],
    different: different.map(toRow),
    expired: expired.map(({ name, signedAt }) => ({ name, signedAt: new Date(signedAt).toISOString() })),
    olderPcs: olderPcs.map(({ name, version }) => ({ name, version })),
    problem: typeof peer === 'string' ? null : peer.problem,
  };
}

/** The options of the last `peer start` win over config.json while that peer runs. */
async function listFlags(context: Context): Promise<readonly Row[]> {
  return (await readStartOptions(context)).flatMap(([flag, value = false]) => {
    const [setting] = settingRows.find(([, row]) => flagNameOf(row) === flag) ?? [];
    return setting === undefined
      ? []
      : [{ setting, subject: null, value: toShownValue({ setting, value }), pc: null, flag }];
  });
}

/** That setting travels in the PCs' adverts, so only a running peer knows it. */
function listMeshBudget(peer: MeshSettings['peer']): readonly Row[] {
  if (typeof peer === 'string' || peer.meshBudget === null) return [];
  const pc = { name: peer.meshBudget.pc, isOn: null, signedAt: null };
  return [{ setting: 'meshDailyBudgetUsd', subject: null, value: peer.meshBudget.usd, pc, flag: null }];
}

const formatAge = (time: string): string => `${formatElapsed(Math.max(0, Date.now() - Date.parse(time)))} ago`;

function formatSource({ pc, flag }: Row): string {
  if (pc === null) return flag === null ? 'this PC' : `peer start ${flag}`;
  const isOld = pc.isOn !== true && pc.signedAt !== null;
  const age = isOld ? ` (${pc.isOn === false ? 'off, ' : ''}as of ${formatAge(pc.signedAt ?? '')})` : '';
  return sanitizeName(pc.name) + age;
}

function formatListing(listing: Listing, key: SettingKey | undefined, columns: number | null): string {
  const { path, settings: applying, different, expired, olderPcs, problem } = listing;
  const toTable = (rows: readonly Row[], isApplying: boolean): string =>
    formatTable(
      ['SETTING', 'VALUE', 'FROM'],
      rows.map((row) => [
        [row.setting, row.subject].filter(Boolean).join(' '),
        (isApplying && row.setting === 'verify' && row.pc ? 'also: ' : '') + formatValue(row.value),
        formatSource(row),
      ]),
      { terminalWidth: columns, flexibleColumn: 'VALUE', overflow: 'wrap', ownLineColumn: 'FROM' },
    );
  const notes = [
    ...(problem === null ? [] : [`On this PC and the others, ${problem}`]),
    ...expired.map(
      ({ name, signedAt }) => `The settings of ${name} no longer apply: they are from ${formatAge(signedAt)}.`,
    ),
    ...olderPcs.map(
      ({ name, version }) =>
        `${name} runs ${version}, and ignores the settings of other PCs: run \`peer update --all\`.`,
    ),
    `Other settings have their defaults. To change ${path}, run \`peer config set KEY VALUE\`.`,
  ];
  return joinSections(
    applying.length === 0
      ? [key === undefined ? 'Nothing is set.' : `${key.name} is not set.`]
      : [toTable(applying, true)],
    different.length === 0 ? [] : ['Different on other PCs', toTable(different, false)],
    notes.map((note) => wrapLines(sanitizeLine(note), columns)),
  );
}
