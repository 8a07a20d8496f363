import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Makes an authority, and with it a server's certificate: Codex refuses a certificate that is its own authority. */
export function issueCertificate(folder: string, hosts: readonly string[]) {
  const create = (name: string, ...args: readonly string[]): void => {
    const files = ['-keyout', `${name}.key`, '-out', `${name}.pem`, '-subj', `/CN=${name}`];
    const options = { cwd: folder, stdio: 'ignore' } as const;
    execFileSync('openssl', ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', ...files, ...args], options);
  };
  create('authority');
  create(
    'server',
    ...['-CA', 'authority.pem', '-CAkey', 'authority.key', '-addext', 'basicConstraints=CA:FALSE'],
    ...['-addext', `subjectAltName=${hosts.map((host) => `DNS:${host}`)}`],
  );
  const [key, cert] = ['server.key', 'server.pem'].map((name) => readFileSync(join(folder, name), 'utf8'));
  return { authority: join(folder, 'authority.pem'), key, cert };
}
