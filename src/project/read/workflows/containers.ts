/** The containers that a job starts beside its steps: by `services:`, by Docker Compose, or by `docker run -d`. */
import { posix } from 'node:path';
import { parseArgs, parseEnv } from 'node:util';
import { z } from 'zod';
import { listCommands, type ScriptCommand } from '../../../ecosystems/script.ts';
import { laterRunner, type Service, type Variables } from '../../pipeline.ts';
import { resolveText, Unknown, type Values } from './expression.ts';
import { type JobSyntax, readYaml } from './syntax.ts';
import type { WorkflowSource } from './workflow.ts';

/** Reads `5432`, `5433:5432` and `127.0.0.1:5433:5432/tcp`. Docker would choose a free port for the first form. */
function parsePorts(texts: readonly string[]): Service['ports'] {
  const pairs = texts.flatMap((text) => {
    const [, outer, inner] = /(?:(\d+):)?(\d+)(?:\/tcp)?$/.exec(text) ?? [];
    return inner === undefined ? [] : [[inner, Number(outer ?? inner) || Number(inner)] as const];
  });
  return Object.fromEntries(pairs);
}

const parseAssignments = (texts: readonly string[], inherited: Variables): Variables =>
  Object.fromEntries(
    texts.map((text) => {
      const [name = '', ...value] = text.split('=');
      return [name, value.length === 0 ? (inherited[name] ?? '') : value.join('=')];
    }),
  );

const splitWords = (line: string): readonly string[] => listCommands(line, '')[0]?.words ?? [];

/** As in the runner, a service with an empty image does not start. */
export function readJobServices(job: JobSyntax, contexts: Values, declaredIn: string): readonly Service[] {
  const toText = (value: unknown): string => {
    const text = resolveText(value, contexts);
    return text instanceof Unknown ? '' : text;
  };
  return Object.entries(job.services)
    .filter(([, { image }]) => resolveText(image, contexts) !== '')
    .map(([name, { image, env, ports, command, volumes }]) => ({
      name,
      image: toText(image) || image,
      env: Object.fromEntries(Object.entries(env).map(([key, value]) => [key, toText(value)])),
      // A job in a container reaches a service by its name, at the image's own port.
      ports: job.container.image === '' ? parsePorts(ports.map(toText)) : {},
      command: splitWords(toText(command)),
      initFiles: listInitFiles(
        volumes.map((text) => toText(text).replace(laterRunner.workspace, '.')),
        '',
      ),
      declaredIn,
    }));
}

const repeated = { type: 'string', multiple: true } as const;
const valueOptions = (...names: readonly string[]) => Object.fromEntries(names.map((name) => [name, repeated]));
const dockerOptions = {
  ...valueOptions('name', 'env-file', 'profile', 'project-name', 'pull', 'wait-timeout', 'network', 'restart', 'tmpfs'),
  ...valueOptions('health-cmd', 'health-interval', 'health-timeout', 'health-retries', 'platform', 'shm-size'),
  ...valueOptions('net', 'network-alias', 'hostname', 'add-host', 'mount', 'ulimit', 'health-start-period', 'cpus'),
  user: { ...repeated, short: 'u' },
  memory: { ...repeated, short: 'm' },
  label: { ...repeated, short: 'l' },
  file: { ...repeated, short: 'f' },
  env: { ...repeated, short: 'e' },
  publish: { ...repeated, short: 'p' },
  volume: { ...repeated, short: 'v' },
  detach: { type: 'boolean', short: 'd' },
} as const;

function parseDockerCommand({ words }: ScriptCommand) {
  const args = words[0] === 'docker-compose' ? ['compose', ...words.slice(1)] : words.slice(1);
  const { values, positionals } = parseArgs({ args, options: dockerOptions, strict: false });
  const isCompose = positionals[0] === 'compose';
  const [verb, ...operands] = positionals.slice(isCompose ? 1 : 0);
  const isDetached = values.detach === true || values.wait === true;
  const valuesOf = (name: string) => [values[name]].flat().filter((value) => typeof value === 'string');
  return { isCompose, verb, operands, valuesOf, startsServices: isDetached && verb === (isCompose ? 'up' : 'run') };
}

/** Whether a Docker command only starts, waits for, shows or stops services. The peer does that itself. */
export function managesServices(command: ScriptCommand): boolean {
  if (/^(?:until|while|for|timeout)\b.*\b(?:inspect|ps)\b|\b(?:pg_isready|ping)\b/s.test(command.text)) return true;
  const { verb = '', startsServices } = parseDockerCommand(command);
  return startsServices || /^(?:down|stop|rm|kill|ps|logs|pull|version|info)$/.test(verb);
}

/** Returns the services that a Docker command starts. `env` has the variables of its step. */
export async function readStartedServices(
  command: ScriptCommand,
  env: Variables,
  source: WorkflowSource,
  declaredIn: string,
): Promise<readonly Service[]> {
  const { isCompose, operands, valuesOf, startsServices } = parseDockerCommand(command);
  if (!startsServices) return [];
  if (isCompose) {
    const inFolder = (path: string): string => posix.join(command.folder, path);
    const [files, envFiles] = [valuesOf('file').map(inFolder), valuesOf('env-file').map(inFolder)];
    const paths = files.length > 0 ? files : findComposeFiles(command.folder, source.files);
    return readCompose({ paths, envFiles, env, names: operands, profiles: valuesOf('profile') }, source);
  }
  const expand = (text: string): string => interpolate(text, env);
  const [image = ''] = operands;
  const service = {
    name: valuesOf('name')[0] ?? image,
    image: expand(image),
    env: parseAssignments(valuesOf('env').map(expand), env),
    ports: parsePorts(valuesOf('publish').map(expand)),
    command: command.words.slice(command.words.lastIndexOf(image) + 1),
  };
  const volumes = valuesOf('volume').map((volume) => volume.replace(/^\$\(?\{?(?:pwd|PWD)\}?\)?/, '.'));
  return [{ ...service, initFiles: listInitFiles(volumes, command.folder), declaredIn }];
}

/** Compose looks in the working directory and its parents, and adds an override file beside the one that it finds. */
function findComposeFiles(folder: string, files: readonly string[]): readonly string[] {
  const find = (infix: string) =>
    ['compose', 'docker-compose']
      .flatMap((name) => ['yaml', 'yml'].map((extension) => posix.join(folder, `${name}${infix}.${extension}`)))
      .find((path) => files.includes(path));
  const [main, override] = [find(''), find('.override')];
  if (main !== undefined) return override === undefined ? [main] : [main, override];
  return posix.dirname(folder) === folder ? [] : findComposeFiles(posix.dirname(folder), files);
}

const listInitFiles = (volumes: readonly string[], folder: string): Service['initFiles'] =>
  volumes.flatMap((volume) => {
    const [, path, name = ''] = /^(.*?)\/?:\/docker-entrypoint-initdb\.d\/?([^:]*)/.exec(volume) ?? [];
    return path === undefined ? [] : [{ path: posix.join(folder, path), name }];
  });

/** Compose's `$NAME`, `${NAME}`, `${NAME:-default}`, `${NAME:+other}`, `${NAME:?error}` and `$$`. A default may nest. */
const interpolate = (text: string, variables: Variables): string =>
  text.replaceAll(
    /\$(?:\$|(\w+)|\{(\w+)(?:(:?)([-?+])((?:[^{}]|\{(?:[^{}]|\{[^{}]*\})*\}){0,1000}))?\})/g,
    (_, bare?: string, braced?: string, colon?: string, operator?: string, other = '') => {
      const name = bare ?? braced;
      if (name === undefined) return '$';
      const value = Object.hasOwn(variables, name) ? variables[name] : undefined;
      const isSet = colon ? Boolean(value) : value !== undefined;
      return operator === (isSet ? '+' : '-') ? interpolate(other, variables) : (value ?? '');
    },
  );

const text = z.union([z.string(), z.number(), z.boolean()]).transform(String);
/** A list in the short syntax. `longSyntax` turns an entry of the long syntax into that. */
const listOf = (longSyntax: z.ZodType<string> = text) =>
  z.union([text.transform((one) => [one]), z.array(z.union([text, longSyntax]))]).catch([]);

const composeServiceSchema = z.object({
  image: text.optional(),
  command: listOf(),
  profiles: listOf(),
  env_file: listOf(z.object({ path: text }).transform(({ path }) => path)),
  ports: listOf(
    z.object({ published: text.default(''), target: text }).transform((one) => `${one.published}:${one.target}`),
  ),
  volumes: listOf(
    z.object({ source: text.default(''), target: text }).transform((one) => `${one.source}:${one.target}`),
  ),
  depends_on: z.union([z.record(z.string(), z.unknown()).transform((all) => Object.keys(all)), listOf()]).catch([]),
  environment: z
    .union([
      z
        .record(z.string(), text.nullable())
        .transform((all) => Object.entries(all).map(([name, value]) => (value === null ? name : `${name}=${value}`))),
      listOf(),
    ])
    .catch([]),
});
const composeSchema = z.object({ services: z.record(z.string(), composeServiceSchema) }).catch({ services: {} });

interface ComposeRequest {
  readonly paths: readonly string[];
  readonly envFiles: readonly string[];
  readonly env: Variables;
  /** Empty for all services. */
  readonly names: readonly string[];
  readonly profiles: readonly string[];
}

async function readCompose(request: ComposeRequest, source: WorkflowSource): Promise<readonly Service[]> {
  const { paths, envFiles, profiles } = request;
  const [declaredIn = 'compose.yaml'] = paths;
  const besideFile = (path: string): string => posix.join(posix.dirname(declaredIn), path);
  const fromFiles = await readEnvFiles(envFiles.length > 0 ? envFiles : [besideFile('.env')], source, request.env);
  const variables = { ...fromFiles, ...request.env };
  const contents = await Promise.all(paths.map((path) => readYaml(source, path).catch(() => null)));
  const entries = contents.flatMap((content) => Object.entries(composeSchema.parse(content).services));
  const partsByName = Map.groupBy(entries, ([name]) => name);
  const isEnabled = (name: string) =>
    partsByName
      .get(name)
      ?.every(([, part]) => part.profiles.length === 0 || part.profiles.some((one) => profiles.includes(one)));
  const names = new Set(request.names.length > 0 ? request.names : [...partsByName.keys()].filter(isEnabled));
  const services: Service[] = [];
  // A Set iterator also visits elements added during the loop. A file that cannot be read stands for its services.
  for (const name of names.size > 0 ? names : [declaredIn]) {
    const parts = (partsByName.get(name) ?? []).map(([, part]) => part);
    const merged = (key: keyof (typeof parts)[number]): readonly string[] =>
      parts.flatMap((part) => part[key] ?? []).map((value) => interpolate(value, variables));
    for (const needed of merged('depends_on')) names.add(needed);
    const command = (parts.findLast((part) => part.command.length > 0)?.command ?? []).map((word) =>
      interpolate(word, variables),
    );
    services.push({
      name,
      image: merged('image').at(-1) ?? '',
      env: {
        ...(await readEnvFiles(merged('env_file').map(besideFile), source, variables)),
        ...parseAssignments(merged('environment'), variables),
      },
      ports: parsePorts(merged('ports')),
      command: command.length === 1 ? splitWords(command.join('')) : command,
      initFiles: listInitFiles(merged('volumes'), posix.dirname(declaredIn)),
      declaredIn,
    });
  }
  return services;
}

/** A file that is not committed is one that an earlier step copies from its template. */
async function readEnvFiles(paths: readonly string[], source: WorkflowSource, outer: Variables): Promise<Variables> {
  const variables: Record<string, string> = {};
  for (const path of paths) {
    const names = ['', '.ci', '.test', '.example', '.sample', '.template', '.dist'].map((suffix) => path + suffix);
    const found = names.find((name) => source.files.includes(name));
    const text = found === undefined ? '' : ((await source.readFile(found)) ?? '');
    const values = parseEnv(text);
    // A value may use the variables above it, unless it is in single quotes.
    for (const [, name = '', quote] of text.matchAll(/^[ \t]*(?:export )?(\w+)[ \t]*=[ \t]*(')?/gm))
      variables[name] = quote ? (values[name] ?? '') : interpolate(values[name] ?? '', { ...variables, ...outer });
  }
  return variables;
}
