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
      # ST1016 wants one receiver name for a type, but hack/plaingo asks for a telling one only in the newer files.
      checks: ["all", "-ST1000", "-ST1003", "-ST1005", "-ST1016",  "-ST1020", "-ST1021", "-ST1022", "-QF1001", "-QF1003", "-QF1008"]
  exclusions:
    rules:
      - path: _test\.go
        linters: [errcheck, gocognit, unparam]
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
