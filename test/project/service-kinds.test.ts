import { expect, test } from 'vitest';
import { findServiceKind, parseImage } from '../../src/project/service-kinds.ts';
import { testProblemText } from '../../src/view/text/checks/test-problem-text.ts';

test.each([
  ['registry.test:5000/pgvector/pgvector:0.8.0-pg17@sha256:1', 'Postgres', '17'],
  ['mongo:4.2.1-bionic', 'MongoDB', '4.2'],
  ['valkey/valkey:alpine', 'Valkey', null],
  ['mongo-express', undefined, null],
])('%s is %s %s', (image, title, version) => {
  const service = { name: 'db', image, env: {}, ports: {}, command: [], initFiles: [], declaredIn: '' };
  expect([findServiceKind(service)?.title, parseImage(image).version]).toEqual([title, version]);
});

test.each([
  ['local-service', 'localhost:5433'],
  ['blocked-host', 'db'],
  ['blocked-host', 'smtp.example.org'],
  ['ci-service', 'postgres'],
])('a verdict never advises opening the sandbox: %s %s', (code, subject) => {
  expect(testProblemText({ code, subject })).not.toContain('allowHosts');
});
