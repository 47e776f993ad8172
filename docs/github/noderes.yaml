# Checks a pull request with plan -f. Copy this file to .github/workflows. See docs/pull-requests.md.
name: noderes
on:
  pull_request:
    types: [opened, reopened, synchronize, labeled, unlabeled]
permissions:
  contents: read
  pull-requests: write
env:
  MANIFESTS: clusters/prod
  GH_TOKEN: ${{ github.token }}
  GH_REPO: ${{ github.repository }}
  PR: ${{ github.event.number }}
jobs:
  check:
    runs-on: self-hosted
    steps:
      - name: Withdraw the acceptance of earlier commits
        if: ${{ github.event.action == 'synchronize' || github.event.action == 'reopened' }}
        run: |
          labels=$(gh api --paginate "repos/$GH_REPO/issues/$PR/labels" --jq '.[].name')
          for label in $(grep -xE 'noderes-(accepted|unrendered)' <<< "$labels"); do
            gh api --method DELETE "repos/$GH_REPO/issues/$PR/labels/$label" --silent
          done
      - uses: actions/checkout@v5
        with:
          fetch-depth: 2 # the merge commit, whose first parent is the base
          persist-credentials: false
      - name: Check the change
        env:
          CONFIG: ${{ secrets.NODERES_KUBECONFIG }}
          KUBECONFIG: ${{ runner.temp }}/kubeconfig
        run: |
          (umask 077; printf '%s' "$CONFIG" > "$KUBECONFIG")
          git worktree add --quiet --force --detach "$RUNNER_TEMP/base" HEAD^1
          flags=(--recursive --fail-on warning -o markdown)
          for directory in $MANIFESTS; do
            flags+=(-f "$directory" --base "$RUNNER_TEMP/base/$directory")
          done
          labels=$(gh api --paginate "repos/$GH_REPO/issues/$PR/labels" --jq '.[].name')
          if grep -qx noderes-unrendered <<< "$labels"; then
            flags+=(--accept unrendered)
          fi
          if grep -qx noderes-accepted <<< "$labels"; then
            flags+=(--accept 'data,deletion,drift,cost,spot,replicas,unknown')
          fi
          kubectl noderes plan "${flags[@]}" > "$RUNNER_TEMP/report.md"
      - name: Comment
        if: ${{ !cancelled() }}
        run: |
          cd "$RUNNER_TEMP"
          test -s report.md || echo "**Error: this change was not checked.** See the job's log." > report.md
          { echo '<!-- noderes -->'; cat report.md; } > comment.md
          ids=$(gh api --paginate "repos/$GH_REPO/issues/$PR/comments" --jq \
            '.[] | select(.user.login == "github-actions[bot]" and (.body | startswith("<!-- noderes -->"))) | .id')
          if [ -n "$ids" ]; then
            gh api --method PATCH "repos/$GH_REPO/issues/comments/${ids##*$'\n'}" --field body=@comment.md --silent
          else
            gh api --method POST "repos/$GH_REPO/issues/$PR/comments" --field body=@comment.md --silent
          fi
