import { waitFor } from '../wait.ts';
import type { GiteaUser } from './user.ts';

interface Registration {
  readonly uuid: string;
  readonly token: string;
}

/** A job of Gitea Actions that the runner has taken. */
export interface Job {
  readonly id: string;
  readonly context: { readonly sha: string };
}

/** Speaks to Gitea as a runner of Actions does, but runs nothing: the test says how each job ends. */
export class FakeRunner {
  readonly #serverUrl: string;
  #registration: Registration | null = null;

  private constructor(serverUrl: string) {
    this.#serverUrl = serverUrl;
  }

  /** `repository` is its path in the API. */
  static async register(admin: GiteaUser, repository: string): Promise<FakeRunner> {
    const { token } = await admin.post<{ token: string }>(`${repository}/actions/runners/registration-token`);
    const runner = new FakeRunner(admin.serverUrl);
    const request = { name: 'fake', token, labels: ['ubuntu-latest'] };
    runner.#registration = (await runner.#call<{ runner: Registration }>('Register', request)).runner;
    return runner;
  }

  /** Waits for the next job. */
  take(): Promise<Job> {
    return waitFor('a job', () => this.poll());
  }

  /** Takes the next job, if there is one. */
  async poll(): Promise<Job | undefined> {
    return (await this.#call<{ task?: Job }>('FetchTask', { tasksVersion: 0 })).task;
  }

  /** Ends a job with one step, which has printed these lines. */
  async end(
    { id }: Job,
    outcome: 'SUCCESS' | 'FAILURE' | 'CANCELLED',
    lines: readonly string[] = ['ok'],
  ): Promise<void> {
    const time = new Date().toISOString();
    const rows = lines.map((content) => ({ time, content }));
    await this.#call('UpdateLog', { taskId: id, index: 0, rows, noMore: true });
    const end = { result: `RESULT_${outcome}`, startedAt: time, stoppedAt: time };
    const steps = [{ id: 0, ...end, logIndex: 0, logLength: rows.length }];
    await this.#call('UpdateTask', { state: { id, ...end, steps } });
  }

  async #call<T>(method: string, body: object): Promise<T> {
    const { uuid = '', token = '' } = this.#registration ?? {};
    const response = await fetch(`${this.#serverUrl}/api/actions/runner.v1.RunnerService/${method}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'x-runner-uuid': uuid, 'x-runner-token': token },
      body: JSON.stringify(body),
    });
    if (!response.ok) throw new Error(`${method}: ${response.status} ${await response.text()}`);
    return (await response.json()) as T;
  }
}
