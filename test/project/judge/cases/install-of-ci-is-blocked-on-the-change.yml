files:
  requirements.txt: cents
  requirements-dev.txt: "-r requirements.txt\npytest\n"
  tests/test_shop.py: 'def test_shop(): pass'
ci: { test: { steps: [pip install -r requirements.txt pytest, pytest] } }
change: { requirements-dev.txt: "-r requirements.txt\npytest\ntax\n" }
onChange:
  pytest: 3 passed in 0.1s
  pip install -r requirements.txt pytest, with only CI's packages: { exit: 1, output: 'Could not resolve host: wheels.example.org', blocked: wheels.example.org }
onStart:
  pytest: 3 passed in 0.1s
  pip install -r requirements.txt pytest, with only CI's packages: ''
