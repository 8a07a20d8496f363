# The baseline run has left out the second job, so only a short run there shows that it is usually quick.
files: { pytest.ini: '', test_a.py: '' }
ci:
  unit: { steps: [pytest] }
  integration: { steps: [pytest -m integration] }
change: { a.py: '' }
onStart: { pytest: 9 passed in 1s, pytest -m integration: 2 passed in 1s }
remembered: { pytest: 9 passed in 1s }
seconds: { pytest -m integration: 999 }
secondsOnStart: { pytest -m integration: 5 }
