import { join } from 'node:path';
import { type DemoMesh, peerCommand } from './mesh.ts';
import { sampleIssues } from './sample.ts';

/** What the demo says at its end. */
export const nextText = `
What next?
  npm run demo -- --keep   the same, and then you can look around in the mesh
  README.md                "Install": a real agent on an issue of yours`;

/** The commands to look around with, ready to be copied. */
export function keepText(demo: DemoMesh): string {
  const { mesh, slug, gitHubEnv } = demo;
  const home = join(mesh.folder, 'devops-pc');
  const open = sampleIssues.slice(3).map(({ number }) => `#${number}`);
  const worker = mesh.peer('backend-pc');
  const variables = Object.entries(gitHubEnv).map(([name, value]) => `${name}=${value}`);
  return `
── Look around ──
The five peers keep running until you press Ctrl-C here. In another terminal:

  export PEER_HOME=${home} PATH=${peerCommand(demo)}:$PATH

  peer status                            the live screen: ? lists its keys, q quits
  peer submit 4 --repo ${slug}      one more issue; ${open.at(0)} to ${open.at(-1)} are open
  kill -9 ${String(worker.pid).padEnd(30)} ${worker.name}, while it works on that issue
  peer task 3                            what happened to the issue whose worker was killed
  peer --help                            everything else

The agent is a script, not a model: it follows the sample issues, and writes any other prompt into prompt.md.
To use this fake GitHub from a peer of your own:

  export ${variables.join(' ')}

Ctrl-C here ends the peers and removes their folder. Until then, do not run npm in this clone.`;
}
