/** Only Linux has /proc, namespaces and cgroups. Also true on WSL 2. */
export const isLinux = process.platform === 'linux';
