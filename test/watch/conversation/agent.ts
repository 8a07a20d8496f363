import { hash } from 'node:crypto';
import type { Notes } from '../../../src/agents/attempt/notes.ts';
import {
  buildFollowUpPrompts,
  buildPrompt,
  buildResumePrompts,
  findResumeCause,
} from '../../../src/agents/prompt/prompt.ts';
import type { PromptContext } from '../../../src/agents/prompt/rules.ts';
import { listRuleSections } from '../../../src/agents/prompt/rules.ts';
import { type Heard, listNewVersions } from '../../../src/agents/prompt/task-text.ts';
import type { ForgeRepository } from '../../../src/forge/server.ts';
import type { AgentReport, Job } from '../../../src/protocol/agent.ts';
import { existingBranchOf } from '../../../src/protocol/task/source.ts';
import { type BlobId, type CommitId, wallMs } from '../../../src/protocol/values/ids.ts';
import { readWholeNote } from '../../../src/watch/conversation/notes.ts';
import type { Fate } from '../week/agents.ts';
import type { Ledger } from './ledger.ts';

export const promptContext: PromptContext = {
  isConfined: true,
  keepsStandingRules: true,
  outputDir: '/output',
  textDuty: { type: 'leave' },
  screenshotCommand: null,
  merge: null,
  mayHaveParts: false,
  checkCommands: [],
  hints: [],
};

interface Session {
  text: string;
  readonly heard: Heard;
}

interface Turn {
  readonly job: Job;
  readonly session: Session;
  readonly message: string;
  /** An agent that is `stopped` saves nothing. */
  readonly end: (fate: Fate | 'stopped') => void;
}

/** Reads the real prompts and notes, writes one file in each turn, and works until the story ends its turn. */
export class Agent {
  turn: Turn | null = null;
  /** The files that the next turn must find. */
  unpublishedFiles: readonly string[] = [];
  losesSession = false;
  readonly #ledger: Ledger;
  readonly #forge: () => ForgeRepository;
  readonly #checkpoints = new Map<BlobId | undefined, { session: Session; files: readonly string[] }>();

  constructor(ledger: Ledger, forge: () => ForgeRepository) {
    this.#forge = forge;
    this.#ledger = ledger;
  }

  takeTurn = async (job: Job, notes: Notes, report: (report: AgentReport) => void): Promise<Fate> => {
    const { task, attempt, saved } = job;
    const { files: found = [] } = this.#checkpoints.get(saved?.checkpoint.blob) ?? {};
    if (`${found}` !== `${this.unpublishedFiles}`)
      this.#ledger.violations.push(`files: [${found}] instead of [${this.unpublishedFiles}]`);
    const earlier = this.#checkpoints.get((saved ?? task.body.savedSession)?.checkpoint.blob);
    const restored = this.losesSession ? undefined : earlier?.session;
    const session = { text: restored?.text ?? '', heard: new Map(restored?.heard) };
    const read = (message: string): void => {
      this.#ledger.checkMessage(session.text, message);
      session.text += message;
    };

    notes.completeWith((note) => readWholeNote(this.#forge(), note));
    notes.open(restored && saved?.checkpoint.heard);
    const { prompt, followUp } =
      saved !== null
        ? buildResumePrompts(task, promptContext, findResumeCause(job), [], session.heard)
        : earlier !== undefined
          ? buildFollowUpPrompts(task, promptContext, [], session.heard)
          : { prompt: buildPrompt(task, promptContext), followUp: '' };
    const { pendingText } = await notes.takePromptText();
    const message = (restored ? '' : prompt) + followUp + pendingText;
    read(message);
    this.#ledger.checkSession(session.text);
    notes.subscribe(({ key, text }) => {
      read(text);
      notes.acknowledge(key);
    });

    const fate = await new Promise<Fate | 'stopped'>((end) => {
      this.turn = { job, session, message, end };
    });
    this.turn = null;
    if (fate === 'stopped') return 'quits';
    for (const { id, digest } of [
      ...listRuleSections(task, promptContext),
      ...listNewVersions(task, session.heard),
      ...notes.heardVersions,
    ])
      session.heard.set(id, digest);
    const blob = hash('sha256', `${task.id} ${attempt}`) as BlobId;
    const commit = blob.slice(0, 40) as CommitId;
    const files = [...found, `file${this.#checkpoints.size}`];
    this.#checkpoints.set(blob, { session, files });
    // The next follow-up may start at once.
    this.unpublishedFiles = fate === 'passed' && existingBranchOf(task.body) !== null ? [] : files;
    const work = { blob, bytes: 1, base: commit, commit, attempt, number: 1, finished: fate === 'passed' };
    const heard = notes.acknowledgedKeys;
    report({ type: 'checkpoint', checkpoint: { ...work, session: 'dice', heard, at: wallMs(Date.now()) } });
    return fate;
  };
}
