import { Tree } from '../../ecosystems/tree.ts';
import type { AgentCheckout } from '../../project/run/checkouts/agent-checkout.ts';
import { composeProjectName, removeComposeProject } from '../../sandbox/processes/containers.ts';
import { type AgentSteps, selectAgentSteps } from './agent-setup/agent-steps.ts';
import { CommitReader } from './commit-reader.ts';
import { type TestContext, Verifier } from './verifier.ts';

/** The project in an attempt's clone. `agent-setup/` prepares it for an agent, and `check-change.ts` checks a change. */
export interface Project {
  readonly context: TestContext;
  readonly checkout: AgentCheckout;
  readonly reader: CommitReader;
  readonly verifier: Verifier;
  readonly agentSteps: AgentSteps;
  /** Aborted by `close`. */
  readonly closed: AbortSignal;
  /** Stops the processes and containers that the setup left running. */
  close(): Promise<void>;
}

export async function openProject(context: TestContext): Promise<Project> {
  const { workspace, checkouts, sandbox } = context;
  const reader = new CommitReader(context);
  const tree = Tree.of(workspace.clone, workspace.atStart.workingCopy.files);
  const checkout = await checkouts.openForAgent({
    tree,
    pipeline: await reader.readPipeline(tree, null),
    folder: reader.folder,
    sandbox,
    // A server of the setup runs while the peer prepares the agent's folders, and could swap their files for links.
    paths: { ...workspace.sandboxPaths, writableDirs: [] },
    workingCopy: workspace.atStart.workingCopy,
    baselineFiles: (await reader.readStart()).files,
  });
  const verifier = new Verifier(context, checkout, reader);
  const { pipeline } = checkout;
  const agentSteps = selectAgentSteps(pipeline, pipeline.jobs.length > 0 ? await verifier.getStart() : null);
  const closing = new AbortController();
  const close = async (): Promise<void> => {
    closing.abort();
    await verifier.stopRehearsal();
    await checkouts.settle();
    await checkout[Symbol.asyncDispose]();
    const removedCount = await removeComposeProject(composeProjectName(context.processTagPrefix));
    if (removedCount > 0)
      context.reportProgress(
        `removed what Docker Compose had started: ${removedCount} containers, networks and volumes`,
      );
  };
  return { context, checkout, reader, verifier, agentSteps, closed: closing.signal, close };
}
