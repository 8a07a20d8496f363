files: { pytest.ini: '' }
ci:
  unit: { steps: [make test] }
change: { a.py: '' }
onChange: &endings
  pytest: { exit: 2, output: 'ImportError: no module named shop' }
  make test: 12 passing (8ms)
onStart: *endings
