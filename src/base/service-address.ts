/** The default ports of Postgres, MySQL, Redis, MongoDB and SQL Server. */
const databasePortPattern = /:(?:5432|3306|6379|27017|1433)$/;

/**
 * Whether an address may be a database: a container's name such as `db`, or a database's port. Tests delete what they
 * find there, so no message advises allowing it.
 */
export const mayBeDatabase = (address: string): boolean =>
  /^(?!localhost\b)[\w-]+(?::\d+)?$|^(?:db|database|pg|postgres|mysql|redis|mongo)\d*[.-].*\./.test(address) ||
  databasePortPattern.test(address);
