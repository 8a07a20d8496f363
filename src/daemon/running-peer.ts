import type { ProcessContext } from '../base/process-context.ts';
import type { Log } from '../peer/driver.ts';
import type { Home } from '../peer/home/home.ts';
import type { MeshFileWriter } from './mesh/mesh-file-writer.ts';
import type { Offer } from './startup/offer.ts';
import type { StartOptions } from './startup/start-options.ts';
import type { StartedService } from './startup/start-service.ts';

/** A started peer, with the dependencies that its background jobs and control API need. */
export interface RunningPeer extends StartedService {
  readonly context: ProcessContext;
  readonly home: Home;
  readonly log: Log;
  readonly options: StartOptions;
  readonly offer: Offer;
  readonly meshFile: MeshFileWriter;
  /** True for `peer run`: the peer connects to no other PC and watches no repository. */
  readonly isAlone: boolean;
  /** Resources to dispose, in reverse order, when the peer stops. */
  readonly resources: AsyncDisposableStack;
}
