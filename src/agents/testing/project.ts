import { Checkout } from '../../project/run/checkout.ts';
import { composeProjectName, removeComposeProject } from '../../sandbox/processes/containers.ts';
import { type AgentSteps, selectAgentSteps } from './agent-setup/agent-steps.ts';
import { CommitReader } from './commit-reader.ts';
import { type TestContext, Verifier } from './verifier.ts';
import { toCheckoutOptions } from './views.ts';

/** The project in an attempt's clone. `agent-setup/` prepares it for an agent, and `check-change.ts` checks a change. */
export interface Project {
  readonly context: TestContext;
  readonly checkout: Checkout;
  readonly reader: CommitReader;
  readonly verifier: Verifier;
  readonly agentSteps: AgentSteps;
  /** Aborted by `close`. */
  readonly closed: AbortSignal;
  /** Stops the processes and containers that the setup left running. */
  close(): Promise<void>;
}

export async function openProject(context: TestContext): Promise<Project> {
  const { workspace, sandbox } = context;
  const reader = new CommitReader(context);
  const readPipeline = (tree: Checkout['tree']) => reader.readPipeline(tree, null);
  const checkout = await Checkout.open({
    ...toCheckoutOptions(context, { folder: reader.folder, logPrefix: '', changedPaths: [], readPipeline }),
    sandbox,
    paths: workspace.sandboxPaths,
    view: workspace.view,
    baselineFiles: (await reader.readStart()).files,
  });
  const verifier = new Verifier(context, checkout, reader);
  const hasTwoWays = checkout.pipeline.suites.some(({ secondWay }) => secondWay.length > 0);
  const agentSteps = selectAgentSteps(checkout.pipeline, hasTwoWays ? await verifier.getStart() : null);
  const closing = new AbortController();
  const close = async (): Promise<void> => {
    closing.abort();
    await verifier.stopRehearsal();
    await checkout.close();
    const removedCount = await removeComposeProject(composeProjectName(context.processTagPrefix));
    if (removedCount > 0)
      context.reportProgress(
        `removed what Docker Compose had started: ${removedCount} containers, networks and volumes`,
      );
  };
  return { context, checkout, reader, verifier, agentSteps, closed: closing.signal, close };
}
