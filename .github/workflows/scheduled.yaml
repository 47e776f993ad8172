name: Scheduled

on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  scheduled:
    runs-on: ubuntu-24.04
    timeout-minutes: 220
    # .ci/scheduled installs Debian packages as root.
    container: golang:1.26-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the version comes from the tags
          persist-credentials: false
      - name: Install the package managers
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          apt-get update -qq
          apt-get install -qq -y --no-install-recommends bzip2 npm
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Run the make targets
        run: make scheduled

  textbook:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # The lab installs Debian packages as root, and mmdebstrap mounts file systems while it builds the node's disk.
    container:
      image: golang:1.26-bookworm
      options: --cap-add SYS_ADMIN --security-opt apparmor=unconfined
    steps:
      - uses: actions/checkout@v5
        with:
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
      - name: Fix textbook cases on a real kubelet
        run: make e2e-programs INCIDENTS=scratch,deploy-oom,too-small,busy-loop,infeasible
