import { createReadStream, existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { z } from 'zod';
import { limitBytes, toChunks } from '../../base/chunks.ts';
import { messageOf } from '../../base/exit.ts';
import { hashFile } from '../../base/files/inspect.ts';
import { parseJson } from '../../base/parse-json.ts';
import { every, spawnJob } from '../../base/supervisor.ts';
import { UpdateStates } from '../../peer/control/schemas/mesh.ts';
import type { Log } from '../../peer/driver.ts';
import type { Home } from '../../peer/home/home.ts';
import type { Identity } from '../../peer/home/identity.ts';
import { type FileHandler, type Network, RefusedError } from '../../peer/network/network.ts';
import type { PeerService } from '../../peer/service.ts';
import type { Verify } from '../../protocol/record.ts';
import type { PeerId } from '../../protocol/values/ids.ts';
import { cliPath } from './cli-path.ts';
import { addVersion, maxPackageBytes, tarballPathOf } from './package.ts';
import {
  hasValidSignature,
  isStaleManifest,
  readManifest,
  type StoredManifest,
  saveManifest,
  signManifest,
  type UpdateManifest,
  updateManifestSchema,
} from './update-manifest.ts';
import { buildIdOf, cliPathOf, readVersionChoice, type VersionChoice, writeVersionChoice } from './version-choice.ts';

const defaultTiming = {
  /** How often a PC that is waiting to update asks the other PCs for permission. */
  intervalMs: 2_000,
  /** How long the first PC must run the new version before the others follow. */
  soakMs: 30_000,
};
const maxMessageBytes = 10_000;

/**
 * Names of the resources that peers put and get. `state` is a PC's update state, `turn` requests permission to update,
 * and `leaving` announces the restart.
 */
const resourceNames = {
  manifest: 'program/order',
  state: 'program/state',
  turn: 'program/turn',
  leaving: 'program/leaving',
};

const stateSchema = z.object({ hash: z.string(), state: z.enum(UpdateStates) });
export type UpdateState = (typeof UpdateStates)[number];

export interface RolloutDeps {
  readonly home: Home;
  readonly identity: Identity & { readonly verify: Verify };
  readonly network: Pick<Network, 'put' | 'get'>;
  readonly log: Log;
  readonly timing?: typeof defaultTiming;
}

/**
 * Rolls out a version to every PC of the mesh, one PC at a time.
 *
 * A signed update manifest names the version. Each peer forwards the manifest to every peer that connects, so offline
 * PCs catch up.
 *
 * Before it updates, a peer requests a "turn", which every connected peer must grant. A peer refuses while it is
 * requesting its own turn, or while any update is unfinished. Peers with updates disabled are not asked.
 */
export class Rollout implements FileHandler {
  readonly #deps: Required<RolloutDeps>;
  readonly #startedAt = performance.now();
  /**
   * Resolved by `start`. Incoming requests that arrive earlier wait instead of failing, because other peers send the
   * manifest only once.
   */
  readonly #startDeferred = Promise.withResolvers<void>();
  #service: PeerService | null = null;
  #storedManifest: StoredManifest | null = null;
  #isRequestingTurn = false;
  #pendingUpdate: Promise<void> | null = null;
  #restartPeer = (): void => {};
  #stopLoop = (): void => {};

  constructor(deps: RolloutDeps) {
    this.#deps = { timing: defaultTiming, ...deps };
  }

  /**
   * Starts taking part in rollouts, and returns a function that stops doing so. The `restart` callback must restart the
   * peer gracefully.
   */
  start(service: PeerService, restart: () => void): () => void {
    this.#service = service;
    this.#storedManifest = readManifest(this.#deps.home);
    this.#startDeferred.resolve();
    this.#restartPeer = restart;
    const unsubscribe = service.subscribe(
      (event) => event.type === 'peer-up' && this.#sendManifestAndResetLoop([event.peer]),
    );
    this.#sendManifestAndResetLoop(this.#connectedPeers());
    return () => {
      unsubscribe();
      this.#stopLoop();
    };
  }

  /** Signs and sends a manifest that tells all PCs to run the given version. The package must already be on this PC. */
  async issueManifest(hash: string, version: string): Promise<void> {
    const { peer: issuer, sign } = this.#deps.identity;
    // Always supersede the previous manifest, even if its issuer's clock is ahead.
    const issuedAt = Math.max(Date.now(), (this.#manifest?.at ?? 0) + 1);
    this.#acceptManifest(signManifest({ hash, version, at: issuedAt, by: issuer }, sign));
    this.#sendManifestAndResetLoop([]);
    // Wait for delivery: `pollProgress` would report a PC without the manifest as having updates disabled.
    await this.#sendManifest(this.#connectedPeers());
  }

  /**
   * Returns the update state of each PC that is connected or is restarting for the update. Null means that the PC does
   * not accept updates.
   */
  async pollProgress(): Promise<ReadonlyMap<PeerId, UpdateState | null>> {
    const states = await this.#pollStates();
    const restartingStates = this.#unfinishedPeers().map((peer) => [peer, 'updating'] as const);
    return new Map([[this.#deps.identity.peer, this.#localState()], ...restartingStates, ...states]);
  }

  /** Returns the running version if `peer` issued its manifest, otherwise null. */
  versionIssuedBy(peer: PeerId): string | null {
    return this.#storedManifest?.by === peer && this.#readVersionChoice().current === this.#storedManifest.hash
      ? this.#storedManifest.version
      : null;
  }

  async onPut(from: PeerId, name: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#startDeferred.promise;
    const payload = await text(limitBytes(chunks, maxMessageBytes));
    if (name === resourceNames.manifest) {
      if (this.#acceptManifest(updateManifestSchema.parse(parseJson(payload))))
        this.#sendManifestAndResetLoop(this.#connectedPeers());
    } else if (payload !== this.#manifest?.hash) throw new Error('another program is wanted here');
    else if (name === resourceNames.leaving) this.#recordPeerState(from, 'updating');
    else if (name !== resourceNames.turn) throw new Error('not wanted here');
    else {
      await this.#pollStates(this.#unfinishedPeers());
      const isBusy = this.#isRequestingTurn || ['updating', 'failed'].includes(this.#localState());
      if (isBusy || this.#unfinishedPeers().some((peer) => peer !== from)) throw new Error('not now');
    }
  }

  async onGet(_from: PeerId, name: string): Promise<AsyncIterable<Uint8Array> | null> {
    await this.#startDeferred.promise;
    const manifest = this.#manifest;
    if (manifest === null) return null;
    if (name === resourceNames.state)
      return toChunks(JSON.stringify({ hash: manifest.hash, state: this.#localState() }));
    const file = tarballPathOf(this.#deps.home, manifest.hash);
    return name === `program/${manifest.hash}` && existsSync(file) ? createReadStream(file) : null;
  }

  /** The current manifest, or null if there is none or its issuer has been removed from the mesh. */
  get #manifest(): StoredManifest | null {
    return this.#storedManifest !== null && this.#isMember(this.#storedManifest.by) ? this.#storedManifest : null;
  }

  /**
   * Stores the manifest if it is newer than the current one, and returns whether it was stored. Throws if no member
   * signed it. Also throws if it is dated over an hour ahead, because such a manifest would block later ones.
   */
  #acceptManifest(manifest: UpdateManifest): boolean {
    const { home, identity, log } = this.#deps;
    if (this.#manifest !== null && this.#manifest.at >= manifest.at) return false;
    if (!this.#isMember(manifest.by) || !hasValidSignature(manifest, identity.verify))
      throw new Error('no member has signed this');
    if (manifest.at > Date.now() + 3_600_000) throw new Error('the clock of that PC is wrong');
    const choice = this.#readVersionChoice();
    if (choice.failed !== null) writeVersionChoice(home, { ...choice, failed: null });
    const isSettled = manifest.by !== identity.peer && isStaleManifest(manifest, home, choice.current);
    this.#saveManifest({ ...manifest, isSettled, installed: choice.installed, unfinished: [], isFirst: false });
    const reason = isSettled ? 'this PC ignores an earlier order for version' : 'all PCs are to run version';
    log('info', 'update', { reason: `${reason} ${manifest.version}` });
    return true;
  }

  /**
   * Forwards the manifest to `peers`, and restarts the update loop to reset its backoff. Called when a manifest arrives
   * or a peer connects.
   */
  #sendManifestAndResetLoop(peers: readonly PeerId[]): void {
    spawnJob('passing on an update', () => this.#sendManifest(peers));
    this.#stopLoop();
    this.#stopLoop = every('updating this PC', this.#deps.timing.intervalMs, () => {
      this.#pendingUpdate ??= this.#tryUpdate().finally(() => {
        this.#pendingUpdate = null;
      });
      return this.#pendingUpdate;
    });
  }

  /**
   * Runs one iteration of the update loop: downloads the package, or requests a turn and restarts into the new version.
   */
  async #tryUpdate(): Promise<void> {
    const { home, log, timing } = this.#deps;
    const manifest = this.#manifest;
    if (manifest === null || manifest.isSettled) return this.#stopLoop();
    const state = this.#localState();
    if (state === 'updating') return;
    if (state !== 'waiting') return this.#saveManifest({ ...manifest, isSettled: true });
    if (!existsSync(tarballPathOf(home, manifest.hash))) return this.#fetchPackage(manifest);
    // Add jitter: if two PCs request a turn at the same time, neither gets it.
    await delay(Math.random() * timing.intervalMs, null, { ref: false });
    this.#isRequestingTurn = true;
    try {
      const states = await this.#pollStates();
      const voters = [...states].flatMap(([peer, peerState]) => (peerState === null ? [] : [peer]));
      if (this.#unfinishedPeers().length > 0 || !(await this.#putToAll(voters, resourceNames.turn, manifest.hash)))
        return;
      await this.#putToAll(voters, resourceNames.leaving, manifest.hash);
      const latestManifest = this.#manifest;
      if (latestManifest?.at !== manifest.at) return;
      this.#saveManifest({
        ...latestManifest,
        isFirst: voters.length > 0 && ![...states.values()].includes('updated'),
      });
      writeVersionChoice(home, { ...this.#readVersionChoice(), trial: { program: manifest.hash, starts: 0 } });
    } finally {
      this.#isRequestingTurn = false;
    }
    log('info', 'update', { reason: `this PC changes to version ${manifest.version}` });
    this.#restartPeer();
  }

  #localState(): UpdateState {
    const manifest = this.#manifest;
    if (manifest === null) return 'updated';
    const { installed, current, trial, failed } = this.#readVersionChoice();
    if (failed === manifest.hash) return 'failed';
    if (trial?.program === manifest.hash) return 'updating';
    if (manifest.isSettled || installed !== manifest.installed) return 'updated';
    const isSoaking = manifest.isFirst && performance.now() - this.#startedAt < this.#deps.timing.soakMs;
    if (current === manifest.hash) return isSoaking ? 'updating' : 'updated';
    // If this PC runs the npm-installed version, that version may already be the requested build.
    const targetCliPath = cliPathOf(this.#deps.home, manifest.hash);
    return current === null && existsSync(targetCliPath) && buildIdOf(targetCliPath) === installed
      ? 'updated'
      : 'waiting';
  }

  /**
   * Downloads the package from the first connected peer that has it. Marks the update as failed if the package does not
   * run on this PC.
   */
  async #fetchPackage({ hash, version }: UpdateManifest): Promise<void> {
    const { home, network, log } = this.#deps;
    const file = join(home.programs, 'incoming.tgz');
    const tryDownload = async (peer: PeerId): Promise<boolean> => {
      await writeFile(file, limitBytes(network.get(peer, `program/${hash}`), maxPackageBytes));
      return (await hashFile(file)) === hash;
    };
    let reason = 'no connected PC has the package';
    try {
      for (const peer of this.#connectedPeers()) {
        const onError = (error: unknown): void => {
          if (!(error instanceof RefusedError)) reason = `the package did not arrive: ${messageOf(error)}`;
        };
        if (!(await tryDownload(peer).catch(onError)) || this.#manifest?.hash !== hash) continue;
        return await addVersion(home, file, this.#readVersionChoice()).then(
          () => {},
          (error: unknown) => {
            log('warn', 'update', { reason: `this PC cannot change to version ${version}: ${messageOf(error)}` });
            writeVersionChoice(home, { ...this.#readVersionChoice(), failed: hash });
          },
        );
      }
      throw new Error(reason);
    } finally {
      await rm(file, { force: true });
    }
  }

  /**
   * Asks peers for their update state. The state is null only if a peer explicitly refuses the request, which means
   * that it does not accept updates. Other errors count as `waiting` or `updating`.
   */
  async #pollStates(peers = this.#connectedPeers()): Promise<ReadonlyMap<PeerId, UpdateState | null>> {
    const stateOf = async (peer: PeerId): Promise<UpdateState | null> => {
      try {
        const payload = await text(limitBytes(this.#deps.network.get(peer, resourceNames.state), maxMessageBytes));
        const { hash, state } = stateSchema.parse(parseJson(payload));
        return hash === this.#manifest?.hash ? this.#recordPeerState(peer, state) : 'waiting';
      } catch (error) {
        if (this.#unfinishedPeers().includes(peer)) return 'updating';
        return error instanceof RefusedError ? null : 'waiting';
      }
    };
    return new Map(await Promise.all(peers.map(async (peer) => [peer, await stateOf(peer)] as const)));
  }

  #recordPeerState(peer: PeerId, state: UpdateState): UpdateState {
    const manifest = this.#manifest;
    if (manifest === null || state === 'waiting' || manifest.unfinished.includes(peer) === (state !== 'updated'))
      return state;
    const otherPeers = manifest.unfinished.filter((unfinishedPeer) => unfinishedPeer !== peer);
    this.#saveManifest({ ...manifest, unfinished: state === 'updated' ? otherPeers : [...otherPeers, peer] });
    return state;
  }

  async #putToAll(peers: readonly PeerId[], name: string, payload: string): Promise<boolean> {
    const results = await Promise.allSettled(
      peers.map((peer) => this.#deps.network.put(peer, name, toChunks(payload))),
    );
    return results.every(({ status }) => status === 'fulfilled');
  }

  async #sendManifest(peers: readonly PeerId[]): Promise<void> {
    if (this.#manifest !== null)
      await this.#putToAll(peers, resourceNames.manifest, JSON.stringify(updateManifestSchema.parse(this.#manifest)));
  }

  #saveManifest(manifest: StoredManifest): void {
    saveManifest(this.#deps.home, manifest);
    this.#storedManifest = manifest;
  }

  /** Returns the members that began the update and have not reported success. */
  #unfinishedPeers(): readonly PeerId[] {
    return this.#manifest?.unfinished.filter((peer) => this.#isMember(peer)) ?? [];
  }

  #readVersionChoice(): VersionChoice {
    return readVersionChoice(this.#deps.home, buildIdOf(cliPath));
  }

  #isMember(peer: PeerId): boolean {
    const members = this.#service?.view().members() ?? [];
    return members.some((member) => member.peer === peer && member.isMember);
  }

  #connectedPeers(): readonly PeerId[] {
    const peers = this.#service?.view().peers() ?? [];
    return peers.filter(({ self, connected }) => !self && connected).map(({ advert }) => advert.peer);
  }
}
