import { type Answer, type Operation, page, type RepositoryCall, refusal } from './operations.ts';

/** Operations for watching a repository, by their names in GitHub's description. */
export const watching: Readonly<Record<string, Operation>> = {
  'issues/list-events-for-repo': listEvents,
  'issues/list-events': (call) => {
    const { repository, params, shapes } = call;
    const events = repository.issueEvents.filter(({ issue }) => issue === Number(params.issue_number));
    return page(call, events, (event) => shapes.eventOfIssue(event));
  },
  'issues/list-comments-for-repo': listComments,
  'issues/get-comment': (call) =>
    withComment(call, (issue, comment) => ({
      status: 200,
      body: call.shapes.comment(call.repository, issue, comment),
    })),
  'issues/update-comment': (call) =>
    withComment(call, (issue, comment) => {
      call.repository.editComment(comment.id, String(call.body.body));
      return { status: 200, body: call.shapes.comment(call.repository, issue, comment) };
    }),
  'issues/delete-comment': (call) =>
    withComment(call, (issue, comment) => {
      issue.comments.splice(issue.comments.indexOf(comment), 1);
      return { status: 204, body: null };
    }),
  'reactions/create-for-issue': (call) => react(call, Number(call.params.issue_number), null),
  'reactions/create-for-issue-comment': (call) => {
    const id = Number(call.params.comment_id);
    const issue = call.repository.discussed().find(({ comments }) => comments.some((comment) => comment.id === id));
    return issue === undefined ? refusal(404, 'Not Found') : react(call, issue.number, id);
  },
  'reactions/list-for-issue-comment': (call) => {
    const reactions = call.repository.reactions.filter(({ comment }) => comment === Number(call.params.comment_id));
    return page(call, reactions, (reaction) => call.shapes.reaction(reaction));
  },
  'issues/get-label': ({ repository, params, shapes }) => {
    const label = [...repository.labels].find((one) => one.toLowerCase() === (params.name ?? '').toLowerCase());
    return label === undefined ? refusal(404, 'Not Found') : { status: 200, body: shapes.label(label) };
  },
  'issues/create-label': ({ repository, body, shapes }) => {
    const name = String(body.name);
    if (repository.labels.has(name)) return refusal(422, 'Validation Failed');
    repository.labels.add(name);
    return { status: 201, body: shapes.label(name) };
  },
};

function listEvents(call: RepositoryCall): Answer {
  const { repository, shapes } = call;
  return page(call, repository.issueEvents.toReversed(), (event) => shapes.issueEvent(repository, event));
}

/** Sorted as the mesh asks for it: the last change first. */
function listComments(call: RepositoryCall): Answer {
  const { repository, shapes } = call;
  const comments = repository
    .discussed()
    .flatMap((issue) => issue.comments.map((comment) => ({ issue, comment })))
    .sort((a, b) => Date.parse(b.comment.editedAt) - Date.parse(a.comment.editedAt) || b.comment.id - a.comment.id);
  return page(call, comments, ({ issue, comment }) => shapes.comment(repository, issue, comment));
}

function react({ repository, body, token, shapes }: RepositoryCall, issue: number, comment: number | null): Answer {
  const reaction = { issue, comment, by: token?.login ?? '', content: String(body.content) };
  const { state, isNew } = repository.react(reaction);
  return { status: isNew ? 201 : 200, body: shapes.reaction(state) };
}

type Issue = RepositoryCall['repository']['issues'][number];

function withComment(
  { repository, params }: RepositoryCall,
  then: (issue: Issue, comment: Issue['comments'][number]) => Answer,
): Answer {
  const id = Number(params.comment_id);
  for (const issue of repository.discussed()) {
    const comment = issue.comments.find((one) => one.id === id);
    if (comment !== undefined) return then(issue, comment);
  }
  return refusal(404, 'Not Found');
}
