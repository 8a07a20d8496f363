/** True on Linux, including WSL 2. Guards the use of /proc, namespaces and cgroups. */
export const isLinux = process.platform === 'linux';
