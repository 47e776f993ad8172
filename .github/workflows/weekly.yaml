name: Weekly

on:
  schedule:
    - cron: "41 5 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  weekly:
    strategy:
      fail-fast: false
      matrix:
        part: [releases, models, controllers, benchmarks, kubelets, textbook]
    runs-on: ubuntu-24.04
    timeout-minutes: 340
    # The labs install Debian packages as root, and mount file systems while they build a node's disk.
    container:
      image: golang:1.26-bookworm
      options: --cap-add SYS_ADMIN --security-opt apparmor=unconfined
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # benchmarks compare with a release
          persist-credentials: false
      - name: Install the package managers
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          apt-get update -qq
          apt-get install -qq -y --no-install-recommends bzip2
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Run the make targets
        run: make weekly PART=${{ matrix.part }}
