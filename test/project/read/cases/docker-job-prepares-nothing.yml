# The job's steps wait for a container that never starts here.
files: { requirements.txt: pytest, tests/test_a.py: '' }
ci:
  docker-test:
    steps:
      - docker compose build
      - sleep 45
      - { name: Test health endpoint, run: 'curl -s http://localhost:5000/health' }
      - { name: Run tests, run: ./smoke.sh }
change: { a.py: '' }
