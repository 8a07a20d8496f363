import { withoutFormats } from './formats.ts';
import { type Form, Search } from './search.ts';
import { formsOf, inBase64, partsOf, secretsInVariable, shortest } from './values.ts';

/** What people see in place of a secret. */
const mask = '***';
/** Tokens are renewed every hour, and old ones have expired. A private key has about 50 lines. */
const mostOfName = 200;
/** In a file, a shorter part could be the fixed beginning that all tokens of a service have. */
const leastPartInFile = 24;

/** Fields that programs use to find something. A mask in one of them would name another repository, branch or file. */
const identifiers = new Set([
  ...['owner', 'repo', 'repository', 'fork', 'watch', 'branch', 'base', 'head', 'head_repo', 'ref'],
  ...['key', 'keys', 'labels', 'model', 'url', 'baseUrl', 'keptIn'],
]);

/** The secrets that a process knows, each with the name of where it is from. They must not leave this PC. */
export class Secrets {
  readonly #forms = new Map<string, readonly (readonly string[])[]>();
  readonly #known = new Set<string>();
  #search: Search | null = null;

  get isEmpty(): boolean {
    return this.#known.size === 0;
  }

  /** Remembers the variables that are secrets by the rule in docs/sandbox.md. */
  learnVariables(env: Readonly<Record<string, string | undefined>>): void {
    for (const [name, value = ''] of Object.entries(env))
      for (const secret of secretsInVariable(name, value)) this.#learn(name, secret, () => formsOf(secret));
  }

  /** Remembers something that is a secret whatever it looks like. */
  learn(name: string, secret: string | Uint8Array): void {
    if (typeof secret !== 'string') {
      const hex = Buffer.from(secret).toString('hex');
      this.#learn(name, hex, () => [...formsOf(hex), ...inBase64(secret)]);
    } else for (const part of partsOf(secret)) this.#learn(name, part, () => formsOf(part));
  }

  #learn(name: string, secret: string, forms: () => readonly string[]): void {
    if (this.#known.has(secret)) return;
    this.#known.add(secret);
    this.#forms.set(name, [...(this.#forms.get(name) ?? []), forms()].slice(-mostOfName));
    this.#search = null;
  }

  /** The text without known secrets. For text that programs or agents work with. */
  hideKnown(text: string): string {
    let shown = '';
    let from = 0;
    for (const found of this.#all().in(text, shortest)) {
      shown += text.slice(from, found.from) + mask;
      from = found.to;
    }
    return from === 0 ? text : shown + text.slice(from);
  }

  /** The text without known secrets, and without anything else that is clearly a token or a key. For people. */
  hide(text: string): string {
    return this.hideKnown(withoutFormats(text, mask));
  }

  /** The same for what a person gives to an agent, which may need the logins in examples. */
  hidePasted(text: string): string {
    return this.hideKnown(withoutFormats(text, mask, true));
  }

  /** Does the same to the texts for people in plain data. Fields that name something stay as they are. */
  hideIn<Data>(data: Data, hide = (text: string): string => this.hide(text)): Data {
    const hidden = (value: unknown): unknown => {
      if (typeof value === 'string') return hide(value);
      if (Array.isArray(value)) return value.map(hidden);
      if (value === null || typeof value !== 'object' || Object.getPrototypeOf(value) !== Object.prototype)
        return value;
      return Object.fromEntries(
        Object.entries(value).map(([key, one]) => [key, identifiers.has(key) ? one : hidden(one)]),
      );
    };
    return hidden(data) as Data;
  }

  /** The known secrets in a piece of a file, with the text that was found. */
  in(text: string): readonly Form[] {
    return [...this.#all().in(text, leastPartInFile)].map(({ from, to, name }) => ({
      name,
      text: text.slice(from, to),
    }));
  }

  #all(): Search {
    this.#search ??= new Search([...this.#forms].flatMap(([name, all]) => all.flat().map((text) => ({ name, text }))));
    return this.#search;
  }
}

/** One list for the whole process: everything that leaves it goes through here. */
export const secrets = new Secrets();
