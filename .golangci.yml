# A short set of rules, each of which has found a real fault. `make lint` runs it on what changed since the revision below.
version: "2"
linters:
  default: none
  enable:
    - errcheck
    - gocognit
    - predeclared
    - staticcheck
    - unparam
  settings:
    errcheck:
      exclude-functions:
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - (io.Closer).Close
        - (*os.File).Close
        - os.Remove
        - os.RemoveAll
    gocognit:
      min-complexity: 40
    staticcheck:
      # Only the checks that `make staticcheck` lacks. The others would analyze every dependency a second time.
      checks: ["QF*", "ST1023", "-QF1001", "-QF1003", "-QF1008"]
  exclusions:
    rules:
      - path: _test\.go
        linters: [errcheck, gocognit, unparam]
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
