/** The real poller, core and control API in virtual time, with the forge of the simulated week. */
import { vi } from 'vitest';
import { onFailure } from '../../../src/base/supervisor.ts';
import { createReplyService } from '../../../src/daemon/requests/replies.ts';
import type { ForgeServer } from '../../../src/forge/server.ts';
import type { Account } from '../../../src/forge/tracker.ts';
import { type RetryRequest, retryRequestSchema } from '../../../src/peer/control/schemas/peer.ts';
import type { TaskView } from '../../../src/peer/core/step/io.ts';
import type { PeerService } from '../../../src/peer/service.ts';
import { isRecheck } from '../../../src/protocol/values/task-key.ts';
import { type Watch, watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import { alpha } from '../../peer/control/fake-service.ts';
import { Random } from '../../sim/random.ts';
import type { Fate } from '../week/agents.ts';
import { anna, MemoryForge, meshAccount, repository, type StoredPull } from '../week/forge.ts';
import { openMemoryForge } from '../week/forge-client.ts';
import { Mesh } from '../week/mesh.ts';
import type { Wire } from '../week/network.ts';
import { type Pc, startPc } from '../week/pc.ts';
import { envOf, useMemoryForIo } from '../week/seams.ts';
import { plainSettings } from '../week/settings.ts';
import { readNoLog } from '../week/terminal.ts';
import { monday, type Tampering } from '../week/world.ts';
import { Agent } from './agent.ts';
import { Ledger } from './ledger.ts';

const pollMs = 30_000;
const wire: Wire = async (_method, request) => request();

export interface WorldOptions extends Tampering {
  readonly watch?: Partial<Watch>;
  /** What the rules of main demand. */
  readonly demand?: MemoryForge['demand'];
  /** The plan with parts that the agent proposes. */
  readonly proposal?: string;
}

export async function inWorld<T>(
  live: (world: ConversationWorld) => Promise<T>,
  options: WorldOptions = {},
): Promise<T> {
  vi.useFakeTimers({ now: monday, toFake: ['setTimeout', 'clearTimeout', 'Date', 'performance'] });
  const world = new ConversationWorld(options);
  const stopListening = onFailure(({ error }) => world.onBug(error));
  try {
    using _ = useMemoryForIo(world.forge);
    await world.restartPoller();
    return await live(world);
  } finally {
    stopListening();
    vi.useRealTimers();
  }
}

/** All work is on issue 1. CI always passes. */
export class ConversationWorld {
  readonly story: string[] = [];
  readonly ledger = new Ledger();
  readonly agent = new Agent(this.ledger, () => this.server.repository(repository));
  readonly forge: MemoryForge;
  readonly server: ForgeServer;
  readonly service: PeerService;
  readonly #edits: { readonly by: string; readonly at: number }[] = [];
  #pc: Pc | null = null;
  #replies: ReturnType<typeof createReplyService> | null = null;

  constructor(options: WorldOptions) {
    const { tell } = this;
    const forge = new MemoryForge(
      { ...plainSettings, demand: options.demand ?? 'nothing' },
      new Random(1),
      tell,
      () => {},
    );
    const server = openMemoryForge(forge, wire);
    const { tracker, reviews } = server.repository(repository);
    tracker.listEditorsSince = async (_, since) => this.#edits.flatMap(({ by, at }) => (at >= since ? by : []));
    const check = {
      name: 'test',
      state: 'passed',
      url: null,
      jobId: null,
      annotatedRunId: null,
      outputText: '',
    } as const;
    reviews.listChecks = async () => ({ checks: [check], isComplete: true });
    options.forge?.(server);
    const dice = {
      random: new Random(1),
      fates: [],
      heard: new Set<string>(),
      propose: () => options.proposal ?? null,
    };
    const mesh = new Mesh(
      { ...dice, forge, server, tell, takeTurn: this.agent.takeTurn },
      new Random(1),
      null,
      this.onBug,
    );
    const watch = {
      ...repository,
      label: 'peer',
      bots: [],
      budgetUsd: null,
      id: 1,
      since: forge.now(),
      ...options.watch,
    };
    const watches = () => [{ key: watchKeyOf(watch), watch, poller: null, isOurs: true }];
    const view = () => Object.assign(mesh.view(), { watches });
    const { sendCommand, subscribe } = mesh;
    const service = {
      self: alpha,
      startedAt: new Date(),
      view,
      sendCommand,
      subscribe,
      readLog: readNoLog,
    } as Partial<PeerService> as PeerService;
    this.forge = forge;
    this.server = server;
    this.service = { ...service, ...options.service?.(service) };
  }

  tell = (line: string): void => void this.story.push(line.replaceAll(/\s+/g, ' ').slice(0, 200));

  onBug = (error: unknown): void =>
    void this.ledger.violations.push(`bug: ${error instanceof Error ? error.stack : error}`);

  /** The tasks of agents, oldest first. */
  get tasks(): readonly TaskView[] {
    const tasks = this.service
      .view()
      .tasks()
      .filter(({ task }) => !isRecheck(task.body));
    return tasks.sort((a, b) => a.task.body.createdAt - b.task.body.createdAt);
  }

  get pull(): StoredPull | undefined {
    return this.forge.openPulls()[0];
  }

  /** The poller reads earlier comments than `replyRulesSince` as 0.6.0 did. */
  async restartPoller(replyRulesSince = 0): Promise<void> {
    const { service, onBug, tell } = this;
    this.#pc?.kill();
    this.#pc = await startPc({
      name: 'alpha',
      pollMs,
      service,
      wire,
      openForge: () => this.server,
      onNotice: null,
      replyRulesSince,
      onBug,
      tell,
    });
    this.#pc.onPollerChange();
  }

  async pass(polls = 2): Promise<void> {
    await vi.advanceTimersByTimeAsync(polls * pollMs + 1_000);
  }

  /** Returns all that the working agent has read, or null if no agent starts. */
  async waitForAgent(): Promise<string | null> {
    for (let polls = 0; polls < 6 && this.agent.turn === null; polls += 1) await this.pass(1);
    return this.agent.turn?.session.text ?? null;
  }

  /** Opens and labels the issue, and returns what its agent reads. */
  start(body = 'Round the sum.', author = anna): Promise<string | null> {
    this.forge.setLabel(this.forge.openIssue(author, 'A task', body), 'peer', true, anna);
    return this.waitForAgent();
  }

  /** Writes a comment as Anna, and returns the message with which the next agent starts. */
  async ask(text: string, place = this.pull?.number ?? 1): Promise<string | undefined> {
    this.forge.comment(place, anna, text);
    await this.waitForAgent();
    return this.agent.turn?.message;
  }

  async endTurn(fate: Fate | 'stopped'): Promise<void> {
    this.agent.turn?.end(fate);
    await this.pass();
  }

  editIssue(by: Account, texts: { readonly title?: string; readonly body?: string }): void {
    Object.assign(this.forge.issues.get(1) ?? {}, texts);
    this.#edits.push({ by: by.login, at: this.forge.now() });
  }

  deleteComment(id: number): void {
    const comment = this.forge.comments.get(id);
    if (comment?.by) this.forge.deleteComment(comment, comment.by);
  }

  editComment(id: number, body: string, by = anna): void {
    const comment = this.forge.comments.get(id);
    if (comment !== undefined) this.forge.editComment(comment, by, body);
  }

  /** What the mesh has written on an issue or a pull request. */
  saidOn(place: number): string {
    return this.forge
      .commentsOn(place)
      .flatMap(({ by, body }) => (by === meshAccount ? body : []))
      .join('\n');
  }

  commentOnLine({ login: by }: Account, body: string, thread?: number): number {
    const [id, at] = [this.forge.nextId(), this.forge.now()];
    const place = { path: 'a.ts', position: 'line 1', hunk: '+a' };
    this.pull?.lineComments.push({ id, thread: thread ?? id, by, body, at, editedAt: at, ...place });
    return id;
  }

  review({ login: by }: Account, body: string, verdict: 'commented' | 'approved' = 'commented'): void {
    this.pull?.reviews.push({
      id: this.forge.nextId(),
      by,
      body,
      at: this.forge.now(),
      verdict,
      commit: this.pull.head.id,
    });
  }

  /** As `peer answer`, `peer retry` and the page do. Returns the notices, or the refusal. */
  async useTerminal(request: RetryRequest, view = this.tasks.at(-1) as TaskView): Promise<readonly string[]> {
    this.#replies ??= createReplyService(envOf(this.server), this.service, (_level, _event, fields) =>
      this.tell(`logs: ${fields?.reason}`),
    );
    const result = this.#replies.send(view.task.id, retryRequestSchema.parse(request));
    result.catch(() => {});
    await this.pass(1);
    const { reply, notices } = await result;
    return reply.type === 'refused' ? [reply.reason] : notices;
  }
}
