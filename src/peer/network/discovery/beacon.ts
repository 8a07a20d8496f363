import type { ResponsePacket } from 'multicast-dns';
import { compareStrings } from '../../../protocol/values/compare-strings.ts';
import { nameSchema } from '../../../protocol/values/schemas.ts';
import { meshTag } from '../handshake/mesh-key.ts';
import { LanSocket } from './multicast.ts';
import { fromTxtStrings, toTxtStrings } from './txt.ts';

/**
 * The mDNS service name that all meshes share. Under this name, peers announce their mesh's display name and its tag.
 */
const serviceName = '_issue-mesh._udp.local';
const tagLength = meshTag(new Uint8Array()).length;
/** The query is repeated after this fraction of the timeout, in case the first packet was lost. */
const requeryFraction = 1 / 3;
const maxNearbyMeshes = 100;

export interface NearbyMesh {
  /** A short hash of the mesh key, which distinguishes meshes with the same name. */
  readonly tag: string;
  readonly name: string;
}

export function answerMeshQueries(
  socket: LanSocket,
  { name, key }: { readonly name: string; readonly key: Uint8Array },
): void {
  const data = toTxtStrings(Buffer.from(meshTag(key) + name));
  socket.on('query', ({ questions = [] }) => {
    if (!questions.some((question) => question.name === serviceName)) return;
    socket.respond([{ name: serviceName, type: 'TXT', ttl: 10, data }]);
  });
}

export const queryMeshes = (socket: LanSocket): void => socket.query(serviceName, 'TXT');

/**
 * Parses the meshes in an mDNS response. The input is untrusted, so control characters are removed and overlong names
 * are ignored.
 */
export function parseNearbyMeshes({ answers = [] }: ResponsePacket): readonly NearbyMesh[] {
  return answers.flatMap((answer) => {
    if (answer.type !== 'TXT' || answer.name !== serviceName) return [];
    const text = fromTxtStrings(answer.data).toString().replace(/\p{C}/gu, '');
    const name = nameSchema.safeParse(text.slice(tagLength)).data;
    return name === undefined ? [] : [{ tag: text.slice(0, tagLength), name }];
  });
}

/**
 * Returns the sorted display names of the meshes on the local network. The list is empty if multicast does not work.
 * `interfaces` restricts the query to the given source addresses. By default, all LAN interfaces are used.
 */
export async function listenForMeshes(
  timeoutMs: number,
  { interfaces = null }: { readonly interfaces?: readonly string[] | null } = {},
): Promise<readonly string[]> {
  const names = new Set<string>();
  const socket = new LanSocket(interfaces, () => {});
  socket.on('response', (packet) => {
    for (const { name } of parseNearbyMeshes(packet)) if (names.size < maxNearbyMeshes) names.add(name);
  });
  queryMeshes(socket);
  await delay(timeoutMs * requeryFraction);
  queryMeshes(socket);
  await delay(timeoutMs * (1 - requeryFraction));
  socket.destroy();
  return [...names].sort(compareStrings);
}

const delay = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
