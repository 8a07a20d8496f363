/** Only Linux has /proc, namespaces and cgroups. WSL 2 is Linux too. */
export const isLinux = process.platform === 'linux';
