# The result with the peer's own packages stands.
files: { requirements.txt: cents, requirements-dev.txt: pytest, pytest.ini: '' }
ci: { test: { steps: [pip install -r requirements.txt, pytest] } }
change: { requirements.txt: tax }
onStart:
  pytest: 5 passed in 0.1s
  pytest, with only CI's packages: { exit: 127, output: 'bash: pytest: command not found' }
