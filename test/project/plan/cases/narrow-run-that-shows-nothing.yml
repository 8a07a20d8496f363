# The narrow runs end with an exit code that neither a failed test nor a coverage threshold explains.
files: { pytest.ini: '', test_a.py: '', test_b.py: '' }
change: { a.py: '', test_a.py: new }
onStart: { pytest: 9 passed in 1s }
narrowOnChange: { pytest: 2 passed in 1s }
narrowOnOldTests: { pytest: { exit: 1, output: 2 passed in 1s } }
narrowOnProof: { pytest: { exit: 4, output: "ImportError while loading conftest" } }
