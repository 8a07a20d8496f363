# One test of the change has run, so it is verified. The counts do not show that all have, so the proof claims nothing.
files: { pytest.ini: '', tests/test_a.py: '' }
change: { a.py: '', tests/test_b.py: new }
onStart: { pytest: '4 passed, 39 skipped in 0.1s' }
onChange: { pytest: '5 passed, 40 skipped in 0.1s' }
onProof: { pytest: '5 passed, 40 skipped in 0.1s' }
