files:
  api/pytest.ini: ''
  web/package.json: { scripts: { test: vitest } }
ci:
  api:
    services: { db: 'postgres:17' }
    steps: [{ run: pytest, working-directory: api }]
  web: { steps: [cd web && npm test] }
change: { api/a.py: '' }
