# It decides because the first fails on both commits. A job that fails before its first test is named.
files: { pytest.ini: '' }
ci:
  unit: { steps: [pytest tests/unit] }
  cloud: { steps: [pytest tests/cloud] }
change: { a.py: '' }
onChange: &endings
  pytest: { exit: 2, output: 'ERROR tests/cloud - KeyError: TOKEN' }
  pytest tests/unit: 5 passed in 0.1s
  pytest tests/cloud: { exit: 2, output: 'KeyError: TOKEN' }
onStart: *endings
