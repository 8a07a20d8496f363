import type { RepositoryName } from '../../forge/names.ts';
import { isByMesh } from '../../forge/text/replies.ts';
import { issueKey } from '../../protocol/values/task-key.ts';
import type { TriggerHistory } from '../intake/history.ts';
import type { WatcherMesh } from '../intake/mesh.ts';
import { isMergeCommand, type PeerCommand, parsePeerCommand } from '../intake/peer-command.ts';
import { findPullFor, hasInstructions } from '../intake/triggers.ts';
import type { Writers } from '../writers.ts';
import type { ReaderDeps } from './pull-reader.ts';

/** Decides which comments on a pull request ask for work. A watch passes its `history`, to record stops and starts. */
export function createRequestRules(
  repository: RepositoryName,
  mesh: Pick<WatcherMesh, 'isSpecialty' | 'rounds'>,
  writers: Writers,
  history?: TriggerHistory,
): Pick<ReaderDeps, 'canRequestWork' | 'isWorkRequest' | 'handleCommand'> {
  const canRequestWork = async (login: string): Promise<boolean> => !login.endsWith('[bot]') && writers.has(login);
  const parseUnambiguousCommand = (body: string): PeerCommand | null => {
    if (isByMesh(body)) return null;
    const command = parsePeerCommand(body, (word) => mesh.isSpecialty(word));
    return command?.isVague ? null : command;
  };
  return {
    canRequestWork,
    isWorkRequest: ({ issue, at, body }, pull) => {
      const command = parseUnambiguousCommand(body);
      if (command === null || !hasInstructions(command, body)) return false;
      return issue === pull || findPullFor({ at, text: body }, mesh.rounds(issueKey(repository, issue))) === pull;
    },
    handleCommand: async (issue, { by, body, at }, isReply, origin) => {
      const command = parseUnambiguousCommand(body);
      if (command === null) return isMergeCommand(body);
      if (history !== undefined && (await canRequestWork(by))) history.add({ issue, type: command.type, at }, origin);
      return command.type === 'stop' || (!isReply && !hasInstructions(command, body));
    },
  };
}
