# The remembered count is outdated, and no old test is lost.
files: { pytest.ini: '', test_a.py: '' }
change: { a.py: '', test_b.py: new }
remembered: { pytest: 5 passed in 1s }
onStart: { pytest: 4 passed in 1s }
onChange: { pytest: 6 passed in 1s }
narrowOnChange: { pytest: 2 passed in 1s }
narrowOnProof: { pytest: 2 passed in 1s }
