name: Checks

on:
  workflow_call:
    inputs:
      tiers:
        description: The tiers of .ci/checks to run, separated by spaces
        type: string
        required: true

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      jobs: ${{ steps.list.outputs.jobs }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        shell: bash
        env:
          TIERS: ${{ inputs.tiers }}
        run: |
          jobs=$(xargs .ci/run --jobs <<<"$TIERS" | jq -cnR '[inputs]')
          echo "jobs=$jobs" >>"$GITHUB_OUTPUT"

  run:
    needs: list
    name: ${{ matrix.job }}
    strategy:
      fail-fast: false
      matrix:
        job: ${{ fromJSON(needs.list.outputs.jobs) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 355
    # The checks install Debian packages as root, create namespaces, and mount file systems while they build a node's disk.
    container:
      image: golang:1.27-bookworm
      options: --cap-add SYS_ADMIN --security-opt apparmor=unconfined
    env:
      XDG_CACHE_HOME: /cache
      SMALL_DISK: "true"
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # several checks compare with earlier commits
          persist-credentials: false
      - name: Prepare for micromamba
        run: |
          git config --global --add safe.directory '*'
          apt-get update -qq
          apt-get install -qq -y --no-install-recommends bzip2
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Take the version from the tag
        if: github.ref_type == 'tag' && matrix.job == 'archives'
        run: echo "VERSION=$GITHUB_REF_NAME" >>"$GITHUB_ENV"
      - run: .ci/run ${{ matrix.job }}
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: logs-${{ matrix.job }}
          path: /cache/kubectl-noderes-checks
      - uses: actions/upload-artifact@v7
        if: matrix.job == 'archives'
        with:
          name: dist
          if-no-files-found: error
          path: |
            dist/*.tar.gz
            dist/*.zip
            dist/*.spdx.json
            dist/checksums.txt
            dist/noderes.yaml

  smoke:
    needs: run
    if: ${{ !cancelled() && contains(inputs.tiers, 'release') }}
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
      - run: git config --global core.longpaths true
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache: false
      - uses: actions/download-artifact@v8
        with:
          name: dist
          path: dist
      - run: hack/smoke-archive dist
        shell: bash

  # This is not in .ci/checks, because it needs Go's database of vulnerabilities, and its result changes without the code.
  vulnerabilities:
    if: contains(inputs.tiers, 'release')
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
          cache: false
      # A later version may need a newer Go than the one whose library it is to check.
      - run: go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./cmd/...
