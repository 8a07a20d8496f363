import { type Answer, created, invalid, type Operation, ok, type RepositoryCall, withIssue } from './operations.ts';
import { issueIdOf } from './shapes.ts';

/** The limits of GitHub, which its description lacks. */
const maxLengths = { title: 256, body: 65_536 };

/** Operations that open, close and link issues, by their names in GitHub's description. */
export const issueWrites: Readonly<Record<string, Operation>> = {
  'issues/create': createIssue,
  'issues/update': (call) =>
    withIssue(call, (issue) => {
      const { repository, body, token, shapes } = call;
      if (body.state === 'closed' && issue.state === 'open')
        repository.changeIssue('closed', issue.number, token?.login ?? '');
      return ok(shapes.issue(repository, issue));
    }),
  'issues/add-sub-issue': (call) =>
    withIssue(call, (parent) => {
      const { repository, body, shapes } = call;
      const child = repository.issues.find(({ number }) => issueIdOf(repository, number) === body.sub_issue_id);
      if (child === undefined || child.parent !== undefined)
        return invalid({ resource: 'Issue', field: 'sub_issue_id', code: 'invalid' });
      Object.assign(child, { parent: parent.number });
      return created(shapes.issue(repository, parent));
    }),
};

function createIssue({ repository, body: fields, token, shapes }: RepositoryCall): Answer {
  const texts = { title: String(fields.title), body: String(fields.body ?? '') };
  if (texts.title.trim() === '') return invalid({ resource: 'Issue', field: 'title', code: 'missing_field' });
  for (const field of ['title', 'body'] as const)
    if (texts[field].length > maxLengths[field]) return invalid({ resource: 'Issue', field, code: 'invalid' });
  const number = repository.nextNumber();
  repository.addIssue({ ...texts, number, author: token?.login ?? '' });
  return created(shapes.issue(repository, repository.issue(number)));
}
