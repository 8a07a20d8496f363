import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { writeFileAtomic } from '../../../base/files/atomic.ts';
import { filteredRegistryHosts } from '../registries.ts';

const certificateSchema = z.object({ authority: z.string(), cert: z.string(), key: z.string() });

/** What the peer shows a sandbox in place of npm's registry, in PEM. Only sandboxes trust `authority`. */
export type RegistryCertificate = z.infer<typeof certificateSchema>;

const certificates = new Map<string, Promise<RegistryCertificate>>();

/** Returns the certificate that the peer's state folder keeps, or makes one. */
export function loadCertificate(peerHome: string): Promise<RegistryCertificate> {
  const file = join(peerHome, 'registry-certificate.json');
  return certificates.getOrInsertComputed(file, () => readUsable(file).catch(() => replace(file)));
}

async function readUsable(file: string): Promise<RegistryCertificate> {
  const stored = certificateSchema.parse(JSON.parse(await readFile(file, 'utf8')));
  const certificate = new X509Certificate(stored.cert);
  const isCurrent = Date.parse(certificate.validFrom) < Date.now() && Date.now() < Date.parse(certificate.validTo);
  if (isCurrent && filteredRegistryHosts.every((host) => certificate.checkHost(host))) return stored;
  throw new Error('it is outdated');
}

async function replace(file: string): Promise<RegistryCertificate> {
  const { issueCertificate } = await import('./issue-certificate.ts');
  const certificate = await issueCertificate(filteredRegistryHosts);
  // The file only saves time, and `peer doctor` may run before the state folder exists.
  await writeFileAtomic(file, JSON.stringify(certificate)).catch(() => {});
  return certificate;
}
