# Without a narrow run, the run of the old tests shows the loss.
files: { go.mod: 'module a', a_test.go: '' }
change: { a.go: '', a_test.go: new }
onStart: { go test ./...: "--- PASS: TestA (0s)\n--- PASS: TestB (0s)" }
onOldTests: [{ go test ./...: '--- PASS: TestA (0s)' }]
