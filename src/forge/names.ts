export interface RepositoryName {
  readonly owner: string;
  readonly name: string;
}

/** An issue or a pull request. Both share one sequence of numbers. */
export interface IssueName {
  readonly repository: RepositoryName;
  readonly number: number;
}

export const slugOf = ({ owner, name }: RepositoryName): string => `${owner}/${name}`;

export const isSameRepository = (a: RepositoryName, b: RepositoryName): boolean =>
  slugOf(a).toLowerCase() === slugOf(b).toLowerCase();

/** Returns `#5`, or `acme/tools#5` if the issue is not in the repository `from`. */
export const referenceTo = ({ repository, number }: IssueName, from: RepositoryName): string =>
  `${isSameRepository(repository, from) ? '' : slugOf(repository)}#${number}`;

export const isSameIssue = (a: IssueName, b: IssueName): boolean =>
  a.number === b.number && isSameRepository(a.repository, b.repository);
