/** Plants a unique word in every text, and knows which words an agent must have read, and which it must not get. */

/** `due`: admitted and current. `barred`: never admitted, or edited away. `free`: it belongs to work that was given up. */
export type Standing = 'due' | 'barred' | 'free';

export interface Planted {
  readonly text: string;
  readonly what: string;
  /** At its start, in its middle and at its end. A short text has only one. */
  readonly words: readonly string[];
  standing: Standing;
  /** A request on a pull request is asked again until it has its reply. */
  awaitsReply?: boolean;
  /** Set for a reply to work that was given up. New work still finds a comment, but no text from a terminal. */
  isGivenUp?: boolean;
}

/** While all texts together are smaller than this, every prompt has room for them. */
const uncutLength = 20_000;

export class Ledger {
  readonly violations: string[] = [];
  readonly #planted: Planted[] = [];
  readonly #read = new Set<Planted>();

  plant(what: string, standing: Standing, logLength = 0): Planted {
    const word = `word${this.#planted.length}`;
    const words = logLength === 0 ? [`${word}a`] : [`${word}a`, `${word}m`, `${word}z`];
    const line = '    at handleRequest (/srv/shop/src/server.js:120:17)\n';
    const half = line.repeat(logLength / line.length / 2);
    const log = logLength === 0 ? '' : `\n\n\`\`\`\n${half}${words[1]}\n${half}\`\`\`\n\nAlso mind ${words[2]}.`;
    const planted = { text: `Mind ${words[0]}.${log}`, what, words, standing };
    this.#planted.push(planted);
    return planted;
  }

  /** From now on, an agent need not read any of the texts so far, and may get those again that one has read. */
  release(): void {
    for (const planted of this.#planted)
      if (planted.standing === 'due' || this.#read.has(planted)) planted.standing = 'free';
  }

  /** Lists what an agent must have read, and has. It is the same whichever channel has carried the texts. */
  listHeard(session: string): readonly string[] {
    return this.#planted.flatMap(({ words: [word = ''], standing, isGivenUp }) =>
      standing === 'due' && !isGivenUp && session.includes(word) ? word : [],
    );
  }

  /** Checks a message to an agent whose session already holds `session`. */
  checkMessage(session: string, message: string): void {
    for (const planted of this.#planted) {
      const { what, words, standing, awaitsReply } = planted;
      const [word = ''] = words;
      if (message.includes(word)) this.#read.add(planted);
      // The mesh's reply on a pull request quotes a request from a terminal.
      const count = message.split(word).length - message.split(`> Mind ${word}`).length;
      if (standing === 'barred' && message.includes(word)) this.violations.push(`leaked: ${what} (${word})`);
      if (count > (session.includes(word) && !awaitsReply ? 0 : 1)) this.violations.push(`repeated: ${what} (${word})`);
    }
  }

  /** Checks all that an agent has read so far. */
  checkSession(session: string, texts: readonly Planted[] = this.#planted): void {
    const mayCut = this.#planted.reduce((sum, { text }) => sum + text.length, 0) > uncutLength;
    for (const { what, words } of texts.filter(({ standing }) => standing === 'due')) {
      const [first = '', middle = first, last = first] = words;
      const isMarked = session.slice(session.indexOf(first), session.indexOf(last)).includes('left out');
      if (!session.includes(first)) this.violations.push(`unheard: ${what} (${first})`);
      else if (!session.includes(last) || !(session.includes(middle) || (mayCut && isMarked)))
        this.violations.push(`cut: ${what} (${first})`);
    }
  }
}
