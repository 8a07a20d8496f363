import { readdirSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { AgentNames } from '../src/base/agents/profiles.ts';
import { EvidenceLimits } from '../src/base/evidence-limits.ts';
import { acceptedCuts } from './tidy-cuts.ts';

const root = fileURLToPath(new URL('..', import.meta.url));

interface Import {
  readonly from: string;
}
interface Source {
  readonly path: string;
  readonly text: string;
  /** Without comments. */
  readonly code: string;
  readonly imports: readonly Import[];
}

function sourceOf(path: string, text: string): Source {
  const code = text.replace(/\/\*[\s\S]*?\*\/|(?<=^|\s)\/\/.*$/gm, '');
  const statements = [...code.matchAll(/^(?:import|export)\s(?:[^;'"]*?\sfrom\s)?\s*['"]([^'"]+)['"]/gm)];
  const calls = [...code.matchAll(/\bimport\s*\(\s*['"`]([^'"`]+)['"`]/g)];
  return {
    path,
    text,
    code,
    imports: [...statements, ...calls].map(([, from = '']) => ({ from })),
  };
}

const filesUnder = (folder: string): readonly Source[] =>
  readdirSync(`${root}${folder}`, { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.tsx?$/.test(name))
    .map((name) => posix.join(folder, name.replaceAll('\\', '/')))
    .toSorted()
    .map((path) => sourceOf(path, readFileSync(`${root}${path}`, 'utf8')));

const isUnder = (path: string, folders: readonly string[]): boolean =>
  folders.some((folder) => path === folder || path.startsWith(`${folder}/`));

const isOurs = ({ from }: Import): boolean => from.startsWith('.');
const targetOf = ({ path }: Source, { from }: Import): string => posix.join(posix.dirname(path), from);

// ── the rules: each returns what is wrong with a source ──────────────────────────────────────────────────────────────

type Rule = (source: Source) => readonly string[];

const pureFolders = ['src/protocol', 'src/election', 'src/peer/core'];
/** The packages that pure files may import. None of them uses a clock, the disk or the network. */
const purePackages = ['zod', 'cborg', '@noble/hashes'];
const impurities: readonly (readonly [what: string, pattern: RegExp])[] = [
  ['a clock', /\bDate\b|\bperformance\b/],
  ['randomness', /\bMath\.random\b|\bcrypto\./],
  ['a timer', /\b(?:setTimeout|setInterval|setImmediate|queueMicrotask)\b/],
  ['waiting', /\bawait\b|\basync\b|\bPromise\b/],
  ['the process', /\bprocess\s*[.[]|\bglobalThis\b|\bconsole\./],
  ['the network', /\bfetch\s*\(/],
];

const pure: Rule = ({ path, code, imports }) => {
  if (!isUnder(path, pureFolders)) return [];
  const used = impurities.filter(([, pattern]) => pattern.test(code)).map(([what]) => `uses ${what}`);
  const foreign = imports.filter((one) => !isOurs(one) && !isUnder(one.from, purePackages));
  return [...used, ...foreign.map(({ from }) => `imports ${from}`)];
};

/** The reader gets its files from a `Tree`, so it may wait. All else that reaches the PC belongs to the runner. */
const runsNothing: Rule = (source) => {
  if (!isUnder(source.path, ['src/project/read', 'src/project/plan', 'src/project/judge'])) return [];
  const allowed = isUnder(source.path, ['src/project/read']) ? ['waiting', 'the process'] : [];
  const targets = source.imports.map((one) => (isOurs(one) ? targetOf(source, one) : one.from));
  return [
    ...impurities
      .filter(([what, pattern]) => !allowed.includes(what) && pattern.test(source.code))
      .map(([what]) => `uses ${what}`),
    ...targets
      .filter(
        (target) =>
          isUnder(target, ['src/project/run', 'src/sandbox', 'src/base/files']) || /^node:(?!path|util)/.test(target),
      )
      .map((target) => `imports ${target}`),
  ];
};

/** These files decide what the mesh does with a repository. A restarted poller must decide the same. */
const deciders = [
  'src/agents/progress',
  'src/watch/intake/decide',
  'src/watch/follow-up/plan',
  'src/watch/tasks',
  'src/watch/commands/syntax',
  ...['answers', 'command', 'horizon', 'timeline', 'desired-state'].map((name) => `src/watch/commands/${name}.ts`),
  ...['decide', 'deletion', 'next-round', 'refusals', 'reply', 'work-state'].map(
    (name) => `src/watch/replies/${name}.ts`,
  ),
  ...['decide', 'role'].map((name) => `src/watch/parts/${name}.ts`),
];

const decidesOnly: Rule = ({ path, code }) =>
  impurities
    // Parsing a time reads no clock.
    .filter(([, pattern]) => isUnder(path, deciders) && pattern.test(code.replaceAll('Date.parse', '')))
    .map(([what]) => `uses ${what}`);

/**
 * Each room of these folders imports only from those before it, so no two import each other. A file at a folder's top
 * lies below all its rooms, unless it is listed as a room.
 */
const roomOrders: Readonly<Record<string, readonly string[]>> = {
  'src/git': ['remote', 'commit', 'clone', 'base', 'workspace', 'local'],
  'src/agents': [
    'specialists',
    'intake',
    'settings',
    'description',
    'prompt',
    'attempt-result.ts',
    'executors',
    'context',
    'testing',
    'review',
    'publish',
    'progress',
    'checkpoint',
    'recheck',
    'attempt',
  ],
  'src/watch': [
    'commands',
    'tasks',
    'mesh',
    'blocked',
    'conversation',
    'replies',
    'report',
    'schedule',
    'parts',
    'follow-up',
    'intake',
  ],
};

const roomsInOrder: Rule = (source) => {
  const order = Object.entries(roomOrders).find(([folder]) => isUnder(source.path, [folder]));
  if (order === undefined) return [];
  const [folder, rooms] = order;
  const levelOf = (path: string): number => rooms.findIndex((room) => isUnder(path, [`${folder}/${room}`]));
  if (levelOf(source.path) === -1 && posix.dirname(source.path) !== folder) return ['is in an unknown room'];
  const targets = source.imports.filter(isOurs).map((one) => targetOf(source, one));
  return targets.filter((target) => levelOf(target) > levelOf(source.path)).map((target) => `imports ${target}`);
};

/** The same holds within `src/watch/intake`. The files at its top are its entry points, so no room imports them. */
const intakeRooms = ['decide', 'read', 'perform', 'poll'].map((room) => `src/watch/intake/${room}`);

const intakeInOrder: Rule = (source) => {
  const index = intakeRooms.findIndex((room) => isUnder(source.path, [room]));
  if (index === -1) return [];
  return source.imports
    .filter(isOurs)
    .map((one) => targetOf(source, one))
    .filter((target) => isUnder(target, ['src/watch/intake']) && !isUnder(target, intakeRooms.slice(0, index + 1)))
    .map((target) => `imports ${target}`);
};

/** Which of our folders each folder may import. The first entry that matches a path applies. */
const layers: readonly (readonly [folder: string, mayImport: readonly string[]])[] = [
  ['src/base', ['src/base']],
  ['src/protocol', ['src/protocol']],
  ['src/election', ['src/election', 'src/protocol']],
  ['src/view', ['src/view', 'src/election', 'src/protocol', 'src/base']],
  ['src/peer/core', ['src/peer/core', 'src/election', 'src/protocol']],
  ['src/peer', ['src/peer', 'src/view', 'src/election', 'src/protocol', 'src/base']],
  ['src/forge', ['src/forge', 'src/git', 'src/protocol', 'src/base']],
  ['src/watch', ['src/watch', 'src/forge', 'src/view', 'src/protocol', 'src/base']],
  ['src/sandbox', ['src/sandbox', 'src/ecosystems', 'src/protocol', 'src/base']],
  ['src/ecosystems', ['src/ecosystems', 'src/base']],
  ['src/git', ['src/git', 'src/ecosystems', 'src/sandbox', 'src/protocol', 'src/base']],
  ['src/project', ['src/project', 'src/git', 'src/ecosystems', 'src/sandbox', 'src/protocol', 'src/base']],
  [
    'src/agents',
    [
      'src/agents',
      'src/project',
      'src/git',
      'src/ecosystems',
      'src/sandbox',
      'src/forge',
      'src/view',
      'src/protocol',
      'src/base',
    ],
  ],
  [
    'src/daemon',
    [
      'src/base',
      'src/protocol',
      'src/election',
      'src/view',
      'src/peer',
      'src/forge',
      'src/watch',
      'src/sandbox',
      'src/git',
      'src/project',
      'src/agents',
      'src/daemon',
    ],
  ],
  // The page runs in a browser, and takes only types from the control API.
  ['src/page', ['src/page', 'src/peer/control', 'src/view', 'src/protocol', 'src/base']],
  ['src/cli', ['src']],
];

const layered: Rule = (source) => {
  const layer = layers.find(([folder]) => isUnder(source.path, [folder]));
  if (layer === undefined) return source.path === 'src/cli.ts' ? [] : ['belongs to no layer'];
  const [, mayImport] = layer;
  return source.imports
    .filter(isOurs)
    .filter((one) => !isUnder(targetOf(source, one), mayImport))
    .map((one) => `imports ${targetOf(source, one)}`);
};

const libp2pHomes = ['src/peer/network', 'src/peer/home/identity.ts'];
const libp2pOnlyInTheNetwork: Rule = ({ path, imports }) =>
  isUnder(path, libp2pHomes)
    ? []
    : imports
        .filter(({ from }) => /^(?:libp2p$|libp2p\/|@libp2p\/|@chainsafe\/|@multiformats\/)/.test(from))
        .map(({ from }) => `imports ${from}`);

/**
 * Only `src/forge/` knows a kind of forge. Elsewhere its name is a word in a text, or a released name: `noGitHub`, the
 * repository type `github`, a route or a variable.
 */
const forgeNeutral: Rule = (source) =>
  isUnder(source.path, ['src/forge'])
    ? []
    : [
        ...source.imports
          .map((one) => (isOurs(one) ? targetOf(source, one) : one.from))
          .filter((target) => isUnder(target, ['src/forge/github', 'src/forge/gitea', '@octokit']))
          .map((target) => `imports ${target}`),
        ...(source.code.match(/\b\w*(?:[gG]itHub|[gG]itea|Github|[fF]orgejo)\w*/g) ?? [])
          .filter((name) => !/^(?:noGitHub|GitHub|gitea|forgejo)$/i.test(name))
          .map((name) => `has the name ${name}`),
      ];

/** A test that measures time or memory fails on a busy machine. `npm run bench` and `npm run test:soak` measure. */
const timeless: Rule = ({ path, code }) => [
  ...(/process\.(?:memory|cpu)Usage\(/.test(code) && !isUnder(path, ['test/soak']) ? ['measures the process'] : []),
  ...(/^\s*expect\(.*\.now\(\) - [a-z]/im.test(code) ? ['expects an elapsed time'] : []),
  ...(/^\s*(?:\}, )?\d+(?:_000)+,?\n?\);$|^\s*(?:it|test)\b.*\{ timeout: \d/m.test(code)
    ? ['has its own time limit']
    : []),
];

/** Without `await`, the test would end before its checks. */
const awaitsProperties: Rule = ({ code }) =>
  /(?<!await )\bfc\s*\.assert\(/.test(code) ? ['does not await a property'] : [];

const exportsByName: Rule = ({ code }) => [
  ...(/^\s*export\s+default\b|\bas\s+default\b/m.test(code) ? ['has a default export'] : []),
  ...(/^\s*export\s+\*/m.test(code) ? ['is a barrel'] : []),
];

/**
 * A promise that nobody awaits ends the peer if it rejects: use `spawnJob` or `every` of `src/base/supervisor.ts`. Without
 * types, this finds `void` as a statement, before a chain of promises, and before an async function of the same file.
 */
const supervised: Rule = ({ code }) =>
  [...code.matchAll(/(\S*)\s+void (?:this\.)?(#?\w+)(.*)/g)].flatMap(([, before = '', name, rest = '']) => {
    const isAsync = new RegExp(String.raw`async (?:function )?${name}\(|${name} = async `).test(code);
    const isStatement = /(?:^|[;{})]|else)$/.test(before);
    return isStatement || isAsync || /\.(?:then|catch|finally)\(/.test(rest) ? [`does not await ${name}`] : [];
  });

/** Without `withFileTypes`, Node follows the links in the folder, also in circles. */
const walksNoLinks: Rule = ({ code }) =>
  (code.match(/\breaddir(?:Sync)?\((?:[^();]|\([^()]*\))*?\{[^{}]*\brecursive: true[^{}]*\}/g) ?? [])
    .filter((call) => !call.includes('withFileTypes: true'))
    .map(() => 'has a recursive readdir without withFileTypes: see src/base/files/inside.ts');

/** Finds import cycles. In a cycle, the first import decides which module is ready first. */
function importCycles(sources: readonly Source[]): readonly string[] {
  const loads = new Map(
    sources.map((source) => [source.path, source.imports.filter(isOurs).map((one) => targetOf(source, one))]),
  );
  const done = new Set<string>();
  const found: string[] = [];
  const visit = (path: string, chain: readonly string[]): void => {
    if (chain.includes(path)) return void found.push([...chain.slice(chain.indexOf(path)), path].join(' → '));
    if (done.has(path)) return;
    for (const next of loads.get(path) ?? []) visit(next, [...chain, path]);
    done.add(path);
  };
  for (const path of loads.keys()) visit(path, []);
  return found;
}

/**
 * Finds calls of a generator or a fact without `yield*`. Such a call runs nothing and is always truthy, which neither the
 * compiler nor the linter reports. A function or a property that is declared to return a `Rule` may pass one on.
 */
function unrunRules(sources: readonly Source[]): readonly string[] {
  const declaration = /(?<=function\* )\w+|(?<=(?:const|function) )\w+(?=(?: = )?\([^()]*\): Rule<)/g;
  const names = sources.flatMap(({ code }) => code.match(declaration) ?? []);
  const callee = String.raw`(?<![\w.])(?:${names.join('|')}|(?:\w+\.)?facts\.\w+)\(`;
  const call = new RegExp(String.raw`(?=${callee})(?<!(?:yield\*|function\*?|(?:Rule<.*>|\w: \(\)) =>)\s+)[\w.]+`, 'g');
  return sources.flatMap(({ path, code }) => (code.match(call) ?? []).map((name) => `${path} does not run ${name}`));
}

/** These folders decide what the mesh does. The others also handle the versions of tools. */
const meshFolders = ['src/protocol', 'src/election', 'src/peer', 'src/daemon', 'src/watch', 'src/view', 'src/cli'];
/** These files only carry the list of versions to the updater and to the notice, or count its entries. */
const versionCarriers = [
  'src/peer/core/mesh/membership.ts',
  'src/peer/core/view.ts',
  'src/peer/control/status-json.ts',
  'src/daemon/run-peer.ts',
];

const versionBlind: Rule = ({ path, code }) => {
  if (!isUnder(path, meshFolders) || isUnder(path, ['src/daemon/updater'])) return [];
  const uses: readonly (readonly [what: string, isUsed: boolean])[] = [
    ['names a version', /['"`]0\.\d+\.\d+['"`]|\/\^\d\\\./.test(code)],
    ['compares a version', /advert\??\.version(?: [=!<>]|\.)|[=!]== [\w.]*advert\??\.version/.test(code)],
    ["reads the mesh's versions", /\.versions\(/.test(code) && !versionCarriers.includes(path)],
  ];
  return uses.flatMap(([what, isUsed]) => (isUsed ? what : []));
};

/** Only `src/protocol/stored/` reads and writes these. A schema elsewhere may declare their fields. */
const storedEncodings: readonly (readonly [what: string, pattern: RegExp])[] = [
  [
    'a text in the history',
    /\bevent(?::| [=!]==) 'plan'|'tests-fail'|'test-error'|\b(?:detailsOf|planLength(?:Of)?)\b(?!: z\.)/,
  ],
  [
    'packed checks',
    /\b(?:packCheck|unpackChecks|PackedChecks)\b|\b(?:CheckResults|CheckReasons|Proofs|ProofObstacles|OldTestResults)\[(?!number)|\b(?:Proofs|ProofObstacles|OldTestResults)\.indexOf/,
  ],
  [
    'a short name of a result',
    /\b(?:sameTests|inRelease|emptyDb|noProof)\b|\bresult\??\.(?:awaits|removed|untested|blocked|conflicts|built|skips)\b/,
  ],
  ['the sentence of an end', /[=!]== (?:planQuestion|reasonFor\()|\b(?:planQuestion|reasonFor\(.*\)) [=!]==/],
  [
    'the nesting under requires',
    /\brequires\??\.(?:specialist|conversation)\b|\.\.\.[\w.]*requires, (?:specialist|conversation)\b|\b(?:specialist|conversation)\b.*\} = [\w.]*requires\b/,
  ],
  ['a repository of the owner _', /['"`]_\//],
];
const endsSource = sourceOf('', readFileSync(`${root}src/protocol/stored/ends.ts`, 'utf8'));
const endSentences = endsSource.code.match(/'\w+ [\w ]+\??'/g) ?? [];

const namesNoStoredForm: Rule = ({ path, code }) =>
  isUnder(path, ['src/protocol/stored'])
    ? []
    : [
        ...storedEncodings.filter(([, pattern]) => pattern.test(code)).map(([what]) => `names ${what}`),
        ...endSentences.filter((sentence) => code.includes(sentence)).map((sentence) => `names the end ${sentence}`),
      ];

const ruleFolders = ['src/election', 'src/peer/core', 'src/watch', 'src/daemon/requests', 'src/view/concerns'];
/** These files pass details on to a text, or choose which events a long history keeps. */
const showingFiles = [
  ...['concern-text', 'head', 'kept-removals'].map((name) => `src/view/concerns/${name}.ts`),
  'src/watch/report/head-text.ts',
  'src/peer/core/tasks/trim-history.ts',
];

/** A PC may miss a result's details and any event of a history, and would then decide differently from the others. */
const decidesOnSharedFacts: Rule = ({ path, code }) =>
  !isUnder(path, ruleFolders) || showingFiles.includes(path)
    ? []
    : [
        ...(/\b(?:shownResultOf|findResultDetails|result\??\.details)\b/.test(code)
          ? ["reads a result's details"]
          : []),
        ...(/\b(?:story|history)\b.*\bevent [=!]== '/.test(code) ? ['reads an event outside DecidingEvents'] : []),
      ];

/** Their code decides a verdict, a merge, the start of a task, or which files are published. */
const evidenceFolders = ['project', 'ecosystems', 'git', 'forge', 'watch', 'agents'].map((name) => `src/${name}`);
/** By its name, a cap such as `maxListedFiles` only shortens a list that is shown, or bounds a cache. */
const cap = String.raw`(?:this\.#)?\b(max(?!Listed|Shown|Cached)[A-Z]\w*|Limits\.\w+)\b(?<!Ms|Seconds)`;
const cutPatterns = [
  String.raw`\.(?:slice|splice|substring|take)\(\s*(?:0, |1 - |-)?${cap}`,
  // The start of an id or a time is no cut.
  String.raw`(?<!(?:[cC]ommit|[iI]d|head|task|Time|'hex'\)|UUID\(\)|ISOString\(\)|hash\w*\(.*\))\s*)\.(?:slice|splice|substring|take)\((?:0, |-)([3-9]|\d[\d_]+)\)(?!\.join\(' '\) ===)`,
  String.raw`(?: <=?| >=?|===) (?:[\w.]+ [*+] )?${cap}(?![^;{]*?\)\s*(?:\{[^}]*)?throw\b)`,
  String.raw`(?:--max-count=|--depth=|\x60-)\$\{(?:\d \* )?${cap}`,
  String.raw`\bclip\(\w+, (maxMatched\w+)`,
  String.raw`\b(head) -[cn]|\b(per_page): (?!1\b)|\b(first|last): (?!1\))\d+\)`,
  // These return for a file that is too large what they return for a missing one.
  String.raw`\b((?:read|copy)Regular(?:File|Bytes))\((?![^;]*Infinity)`,
].map((source) => new RegExp(source, 'g'));

const findCuts = ({ path, code }: Source): readonly string[] =>
  isUnder(path, evidenceFolders)
    ? [
        ...new Set(
          cutPatterns.flatMap((pattern) => [...code.matchAll(pattern)].map((match) => match.slice(1).join(''))),
        ),
      ]
    : [];

const exceptions = Object.values(acceptedCuts)
  .flatMap((lines) => lines.flatMap((line) => line.split('; ')))
  .flatMap((entry) => {
    const [place = '', ...caps] = entry.split(' ');
    if (caps.length === 0) return { entry, covers: (path: string, _: string) => isUnder(path, [`src/${place}`]) };
    return caps.map((name) => ({
      entry: `${place} ${name}`,
      covers: (path: string, cut: string) => cut === name && path.endsWith(`/${place}`),
    }));
  });

/** Code that gathers evidence reads all of it, or calls `enforceLimit`. */
const cutsNoEvidence: Rule = (source) =>
  findCuts(source)
    .filter((cut) => !exceptions.some(({ covers }) => covers(source.path, cut)))
    .map((cut) => `cuts at ${cut}: see src/base/evidence-limits.ts`);

const rules = {
  cutsNoEvidence,
  pure,
  runsNothing,
  decidesOnly,
  roomsInOrder,
  intakeInOrder,
  layered,
  libp2pOnlyInTheNetwork,
  forgeNeutral,
  timeless,
  awaitsProperties,
  exportsByName,
  supervised,
  walksNoLinks,
  versionBlind,
  namesNoStoredForm,
  decidesOnSharedFacts,
} satisfies Record<string, Rule>;

const violations = (rule: Rule, sources: readonly Source[]): readonly string[] =>
  sources.flatMap((source) => rule(source).map((what) => `${source.path} ${what}`));

describe('the source', () => {
  const sources = filesUnder('src');

  it('is found in every layer, with its imports', () => {
    for (const [folder] of layers) expect(sources.some(({ path }) => isUnder(path, [folder]))).toBe(true);
    expect(sources.flatMap(({ imports }) => imports).length).toBeGreaterThan(sources.length);
  });

  it('is pure in the protocol, the election and the core', () => {
    expect(violations(rules.pure, sources)).toEqual([]);
  });

  it("compares the mesh's versions only to update, and to warn", () => {
    expect(violations(rules.versionBlind, sources)).toEqual([]);
  });

  it('names the stored encodings only in src/protocol/stored', () => {
    expect(violations(rules.namesNoStoredForm, sources)).toEqual([]);
  });

  it('decides on the short result, and on no unlisted event of a history', () => {
    expect(violations(rules.decidesOnSharedFacts, sources)).toEqual([]);
  });

  it('cuts no evidence, and has no exception that it does not need', () => {
    expect(violations(rules.cutsNoEvidence, sources)).toEqual([]);
    const cuts = sources.flatMap((source) => findCuts(source).map((cut) => [source.path, cut] as const));
    const unused = exceptions.filter(({ covers }) => !cuts.some((cut) => covers(...cut)));
    expect(unused.map(({ entry }) => entry)).toEqual([]);
  });

  it('has a test that expects the name of each limit on evidence', () => {
    const tests = filesUnder('test');
    const names = Object.values(EvidenceLimits).map(({ name }) => name);
    expect(names.filter((name) => !tests.some(({ code }) => code.includes(`for ${name}`)))).toEqual([]);
  });

  it('reads and judges a pipeline without running anything', () => {
    expect(violations(rules.runsNothing, sources)).toEqual([]);
  });

  it('decides about a watched repository and about an attempt in pure functions', () => {
    for (const decider of deciders) expect(sources.some(({ path }) => isUnder(path, [decider]))).toBe(true);
    expect(violations(rules.decidesOnly, sources)).toEqual([]);
  });

  it('has no two rooms in src/git, src/agents or src/watch that import each other', () => {
    expect(violations(rules.roomsInOrder, sources)).toEqual([]);
    expect(violations(rules.intakeInOrder, sources)).toEqual([]);
  });

  it.each([
    ['worker', 'claims'],
    ['claims', 'worker'],
  ])('imports nothing into the core’s %s from its %s', (room, other) => {
    const targets = sources
      .filter(({ path }) => isUnder(path, [`src/peer/core/${room}`]))
      .flatMap((source) => source.imports.map((one) => targetOf(source, one)));
    expect(targets.filter((target) => isUnder(target, [`src/peer/core/${other}`]))).toEqual([]);
  });

  it('imports only from its own and lower layers', () => {
    expect(violations(rules.layered, sources)).toEqual([]);
  });

  it('asks which system it runs on only in base/systems', () => {
    const asking = sources.filter(({ code }) => /\bprocess\.platform\b/.test(code)).map(({ path }) => path);
    // The entry point refuses Windows before it imports anything.
    expect(asking.filter((path) => !isUnder(path, ['src/base/systems']))).toEqual(['src/cli.ts']);
  });

  it('changes a branch on a forge only behind the guard for long-lived branches', () => {
    const calling = (call: RegExp) => sources.filter(({ code }) => call.test(code)).map(({ path }) => path);
    expect(calling(/\.(?:updateBranch|deleteBranch)\(/)).toEqual(['src/forge/pulls/long-lived.ts']);
    // A plain git remote has no pull requests.
    expect(calling(/(?<!function )\bpushBranch\(/)).toEqual([
      'src/forge/git/git-forge.ts',
      'src/forge/pull-request-forge.ts',
    ]);
  });

  it('runs every rule about a pull request with `yield*`', () => {
    expect(unrunRules(sources.filter(({ path }) => isUnder(path, ['src/watch/follow-up/plan'])))).toEqual([]);
  });

  it('has no import cycles', () => {
    expect(importCycles(sources)).toEqual([]);
  });

  it('imports libp2p only for the network and the identity', () => {
    expect(violations(rules.libp2pOnlyInTheNetwork, sources)).toEqual([]);
  });

  it('knows a kind of forge only in src/forge', () => {
    expect(violations(rules.forgeNeutral, sources)).toEqual([]);
  });

  it('imports the code of a kind of agent only through the registry', () => {
    const executors = 'src/agents/executors';
    const folders = AgentNames.map((name) => `${executors}/${name}`);
    const importers = sources
      .filter(({ path }) => !isUnder(path, folders))
      .filter((source) => source.imports.some((one) => isOurs(one) && isUnder(targetOf(source, one), folders)));
    expect(importers.map(({ path }) => path)).toEqual([`${executors}/registry.ts`]);
  });

  it('has no test that depends on the speed of the machine', () => {
    expect(violations(rules.timeless, filesUnder('test'))).toEqual([]);
  });

  it('awaits every property test', () => {
    expect(violations(rules.awaitsProperties, filesUnder('test'))).toEqual([]);
  });

  it('leaves no promise unsupervised', () => {
    expect(violations(rules.supervised, sources)).toEqual([]);
  });

  it('walks through no links', () => {
    expect(violations(rules.walksNoLinks, sources)).toEqual([]);
  });

  it('has no default exports and no barrel files', () => {
    expect(violations(rules.exportsByName, sources)).toEqual([]);
  });
});

describe('the rules', () => {
  it('report an import cycle, also one of types or through `import()`', () => {
    const cycle = (kind: string): readonly Source[] => [
      sourceOf('src/a.ts', "import { b } from './b.ts';"),
      sourceOf('src/b.ts', `import ${kind}{ a } from './a.ts';`),
    ];
    expect(importCycles(cycle(''))).toEqual(['src/a.ts → src/b.ts → src/a.ts']);
    expect(importCycles(cycle('type '))).toHaveLength(1);
    expect(importCycles(cycle('').with(1, sourceOf('src/b.ts', "await import('./a.ts');")))).toHaveLength(1);
  });

  it.each([
    ['if (isLate(input)) return;', 1],
    ['const isDue = a && !facts.pushes();', 1],
    ['pulls.some((pull) => isLate(pull));', 1],
    ['if (yield* isLate(input)) return yield* input.facts.pushes();', 0],
  ])('find in `%s` %i rules that are not run', (text, count) => {
    expect(unrunRules([sourceOf('a.ts', 'function* isLate() {}'), sourceOf('b.ts', text)])).toHaveLength(count);
  });

  it.each<[keyof typeof rules, string, string]>([
    ['pure', 'src/protocol/a.ts', 'const at = Date.now();'],
    ['pure', 'src/election/a.ts', 'const at = new Date();'],
    ['pure', 'src/peer/core/a.ts', 'performance.now();'],
    ['pure', 'src/peer/core/a.ts', 'Math.random();'],
    ['pure', 'src/peer/core/a.ts', 'setTimeout(run, 5);'],
    ['pure', 'src/peer/core/a.ts', 'const a = await b;'],
    ['pure', 'src/peer/core/a.ts', 'process.env.HOME;'],
    ['pure', 'src/protocol/a.ts', "import { readFileSync } from 'node:fs';"],
    ['pure', 'src/protocol/a.ts', "import {\n  readFileSync,\n} from 'fs';"],
    ['pure', 'src/protocol/a.ts', "import 'level';"],
    ['runsNothing', 'src/project/read/a.ts', "import { b } from '../run/b.ts';"],
    ['runsNothing', 'src/project/read/a.ts', "import { readFile } from 'node:fs/promises';"],
    ['runsNothing', 'src/project/judge/a.ts', 'const a = await b;'],
    ['intakeInOrder', 'src/watch/intake/read/a.ts', "import { a } from '../poll/turns.ts';"],
    ['decidesOnly', 'src/watch/intake/decide/a.ts', 'const at = Date.now();'],
    ['decidesOnly', 'src/watch/commands/desired-state.ts', 'const a = await b;'],
    ['roomsInOrder', 'src/watch/commands/a.ts', "import type { B } from '../tasks/b.ts';"],
    ['roomsInOrder', 'src/watch/a.ts', "import { b } from './commands/b.ts';"],
    ['roomsInOrder', 'src/agents/testing/a.ts', "import type { B } from '../attempt/b.ts';"],
    ['roomsInOrder', 'src/agents/elsewhere/a.ts', ''],
    ['roomsInOrder', 'src/git/a.ts', "import { b } from './commit/b.ts';"],
    ['layered', 'src/protocol/a.ts', "import type { B } from '../election/b.ts';"],
    ['layered', 'src/election/a.ts', "import { b } from '../peer/core/b.ts';"],
    ['layered', 'src/election/a.ts', "export { b } from '../agents/b.ts';"],
    ['layered', 'src/peer/core/a.ts', "import { b } from '../network/b.ts';"],
    ['layered', 'src/peer/core/a.ts', "import type { B } from '../store/store.ts';"],
    ['layered', 'src/peer/home/a.ts', "import { b } from '../../agents/b.ts';"],
    ['layered', 'src/peer/a.ts', "const b = import('../cli/b.ts');"],
    ['layered', 'src/agents/a.ts', "import { b } from '../peer/b.ts';"],
    ['layered', 'src/agents/publish/a.ts', "import { b } from '../../election/b.ts';"],
    ['layered', 'src/agents/a.ts', "import { b } from '../cli.ts';"],
    ['layered', 'src/watch/a.ts', "import { b } from '../agents/b.ts';"],
    ['layered', 'src/project/a.ts', "import type { B } from '../agents/b.ts';"],
    ['layered', 'src/git/a.ts', "import { b } from '../forge/b.ts';"],
    ['layered', 'src/sandbox/a.ts', "import { b } from '../git/b.ts';"],
    ['layered', 'src/daemon/a.ts', "import { b } from '../cli/b.ts';"],
    ['layered', 'src/base/a.ts', "import { b } from '../protocol/b.ts';"],
    ['layered', 'src/elsewhere/a.ts', ''],
    ['libp2pOnlyInTheNetwork', 'src/peer/a.ts', "import { tcp } from '@libp2p/tcp';"],
    ['libp2pOnlyInTheNetwork', 'src/peer/home/a.ts', "import { createLibp2p } from 'libp2p';"],
    ['layered', 'src/forge/a.ts', "import { b } from '../watch/b.ts';"],
    ['forgeNeutral', 'src/watch/a.ts', "import type { B } from '../forge/github/b.ts';"],
    ['forgeNeutral', 'src/cli/a.ts', "const b = import('@octokit/rest');"],
    ['forgeNeutral', 'src/daemon/a.ts', 'const isOnGitea = true;'],
    ['timeless', 'test/a.test.ts', 'expect(performance.now() - start).toBeLessThan(5_000);'],
    ['timeless', 'test/a.test.ts', "it('works', () => {\n}, 120_000);"],
    ['timeless', 'test/a.test.ts', "it('works', { timeout: 60_000 }, () => {});"],
    ['timeless', 'test/a.test.ts', "it(\n  'works',\n  () => {},\n  900_000,\n);"],
    ['awaitsProperties', 'test/a.test.ts', ['fc', 'assert(property);'].join('.')],
    ['supervised', 'src/cli/a.ts', 'a();\nvoid comments.report();'],
    ['supervised', 'src/cli/a.ts', 'if (a) void this.#tell();'],
    ['supervised', 'src/cli/a.ts', 'const save = async () => {};\nsetTimeout(() => void save());'],
    ['supervised', 'src/cli/a.ts', 'on(() => void run().catch(log));'],
    ['walksNoLinks', 'src/git/a.ts', "readdir(join(a, 'b'), { recursive: true });"],
    ['versionBlind', 'src/protocol/a.ts', 'const isOld = /^0\\.[0-8]\\./.test(version);'],
    ['versionBlind', 'src/watch/a.ts', "const isOld = isBefore(version, '0.12.0');"],
    ['versionBlind', 'src/peer/core/a.ts', 'const isOther = advert.version !== config.version;'],
    ['versionBlind', 'src/watch/a.ts', 'const isMixed = new Map(view.versions()).size > 1;'],
    ['cutsNoEvidence', 'src/project/a.ts', 'read(paths.slice(0, 30));'],
    ['cutsNoEvidence', 'src/watch/a.ts', 'const newest = reviews.slice(-maxReviews);'],
    ['cutsNoEvidence', 'src/project/run/output/errors-of-go.ts', 'if (lines.size < maxErrors) lines.add(line);'],
    ['cutsNoEvidence', 'src/forge/a.ts', 'for (let page = 1; page <= maxPages; page += 1) read(page);'],
    ['cutsNoEvidence', 'src/forge/a.ts', "client.get(schema, '/reviews', { per_page: 100 });"],
    ['cutsNoEvidence', 'src/ecosystems/a.ts', "const text = (await readRegularFile(path, 1024)) ?? '';"],
    ['cutsNoEvidence', 'src/git/a.ts', 'if (paths.length > maxPaths) return [];'],
    ['namesNoStoredForm', 'src/view/a.ts', "story.filter(({ event }) => event === 'plan');"],
    ['namesNoStoredForm', 'src/view/a.ts', 'const proof = Proofs[result.proof];'],
    ['namesNoStoredForm', 'src/agents/a.ts', 'const result = { ...place, sameTests: true };'],
    ['namesNoStoredForm', 'src/watch/a.ts', "const isWithdrawn = reason === 'its request was deleted';"],
    ['namesNoStoredForm', 'src/watch/a.ts', 'const isPlan = question === planQuestion;'],
    ['namesNoStoredForm', 'src/watch/a.ts', 'const { outline } = body.requires.conversation;'],
    ['namesNoStoredForm', 'src/protocol/a.ts', "const repository = '_/queue';"],
    ['decidesOnSharedFacts', 'src/watch/a.ts', 'const isHeld = result?.details?.lintSettings !== undefined;'],
    ['decidesOnSharedFacts', 'src/watch/a.ts', "history.some(({ event }) => event === 'stalled');"],
    ['exportsByName', 'src/cli/a.ts', 'export default 1;'],
    ['exportsByName', 'src/cli/a.ts', "export * from './b.ts';"],
  ])('%s reports %s with %s', (rule, path, text) => {
    expect(rules[rule](sourceOf(path, text))).toHaveLength(1);
  });

  it.each<[keyof typeof rules, string, string]>([
    [
      'pure',
      'src/peer/core/a.ts',
      '/** The process began at a Date; await it. */\n// node:fs, setTimeout\nconst a = 1;',
    ],
    ['pure', 'src/peer/driver.ts', "import { level } from 'level';\nsetTimeout(run, Date.now());"],
    ['pure', 'src/protocol/a.ts', "import { sha256 } from '@noble/hashes/sha2.js';"],
    [
      'layered',
      'src/cli/commands/a.ts',
      "import { b } from '../../peer/b.ts';\nimport { c } from '../../agents/c.ts';",
    ],
    ['libp2pOnlyInTheNetwork', 'src/peer/home/identity.ts', "import { keys } from '@libp2p/crypto/keys';"],
    ['forgeNeutral', 'src/view/a.ts', "const text = noGitHub ? 'GitHub wants GITHUB_TOKEN' : 'github';"],
    ['walksNoLinks', 'src/git/a.ts', 'readdir(a, { recursive: true, withFileTypes: true });'],
    ['versionBlind', 'src/daemon/updater/a.ts', "const oldest = '0.12.0';"],
    ['versionBlind', 'src/cli/a.ts', "const version = advert?.version ?? '';\nlisten('0.0.0.0');"],
    ['cutsNoEvidence', 'src/git/a.ts', 'if (paths.length > maxPaths) throw new Error(commit.slice(0, 7));'],
    ['cutsNoEvidence', 'src/git/a.ts', 'show(paths.slice(0, maxListedPaths));'],
    ['namesNoStoredForm', 'src/protocol/stored/a.ts', 'const proof = Proofs[result.proof];'],
    [
      'namesNoStoredForm',
      'src/watch/a.ts',
      "cancel(reasonFor('withdrawal'), conversationOf(body), requires.specialties);",
    ],
    ['decidesOnSharedFacts', 'src/watch/a.ts', 'history.some(({ event }) => event === DecidingEvents.priority);'],
    ['decidesOnSharedFacts', 'src/view/report/a.ts', 'show(shownResultOf(task));'],
    ['supervised', 'src/cli/a.ts', 'const add = (): void => void list.push(1);'],
    ['timeless', 'test/a.test.ts', 'expect(until).toBeLessThan(Date.now() + 1);'],
  ])('%s accepts %s with %s', (rule, path, text) => {
    expect(rules[rule](sourceOf(path, text))).toEqual([]);
  });
});
