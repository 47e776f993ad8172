# What .ci/run, .ci/scheduled and .ci/weekly share. The script that sources this sets total_minutes, the time limit of all its sections together.
# Nothing is ever skipped: a section that fails, exceeds its limit or has no time left fails the run.

failed=()
background_dirs=()
niceness=0

# A test that lacks a prerequisite fails instead of being skipped.
export CI=true
tools=${XDG_CACHE_HOME:-$HOME/.cache}/kubectl-noderes-tools
export PATH=$PATH:$tools/bin
mkdir -p "$tools/bin"

# within SECONDS COMMAND...: run the command with a time limit. The status is 124 if it ran out of time.
within() {
	local status=0
	# timeout takes a limit of 0 for no limit.
	(($1 > 0)) || return 124
	timeout --kill-after=30s "$@" || status=$?
	return $((status == 137 ? 124 : status))
}

# section TITLE MINUTES COMMAND...: run the command within that time and what is left of the total. The run continues after a failure.
section() {
	local title=$1 limit=$(($2 * 60)) left=$((total_minutes * 60 - SECONDS)) start=$SECONDS status=0
	shift 2
	limit=$((left < limit ? left : limit))
	printf '\n=== %s: %s (at most %d s)\n' "$title" "$*" "$limit"
	within "$limit" nice -n "$niceness" "$@" || status=$?
	case $status in
	0) printf '=== %s: ok, %d s\n' "$title" $((SECONDS - start)) ;;
	124) printf '=== %s: FAILED, out of time after %d s\n' "$title" $((SECONDS - start)) ;;
	*) printf '=== %s: FAILED with status %d, %d s\n' "$title" "$status" $((SECONDS - start)) ;;
	esac
	((status == 0)) || failed+=("$title")
}

# background FUNCTION: run the sections of that function beside those that follow, at a lower priority.
background() {
	local dir
	dir=$(mktemp -d)
	background_dirs+=("$dir")
	(
		failed=()
		niceness=10
		"$1"
		echo "${failed[*]}" >"$dir/failed"
	) >"$dir/log" 2>&1 &
}

# join_background: wait for the background sections, print their output and count their failures.
join_background() {
	local dir titles
	wait
	for dir in "${background_dirs[@]}"; do
		cat "$dir/log"
		read -ra titles <"$dir/failed"
		failed+=("${titles[@]}")
		rm -r "$dir"
	done
	background_dirs=()
}

# finish: print the result and exit with it.
finish() {
	if ((${#failed[@]})); then
		printf '\nFAILED: %s\n' "${failed[*]}"
		exit 1
	fi
	printf '\nok\n'
}

# needs_debian PROGRAM: whether the program is missing, and this user can get it from Debian.
needs_debian() {
	! command -v "$1" >/dev/null && ((EUID == 0)) && command -v apt-get >/dev/null
}

# debian PROGRAM [PACKAGE]: install a missing program from Debian. If that fails, so does the section that needs the program.
debian() {
	if needs_debian "$1"; then
		within 300 sh -c "apt-get update -qq && apt-get install -qq -y --no-install-recommends ${2:-$1}" >/dev/null || true
	fi
}

# conda PROGRAM PACKAGE: the same from conda-forge, into the user's cache.
conda() {
	if ! command -v "$1" >/dev/null && command -v micromamba >/dev/null; then
		within 300 micromamba create -q -y -p "$tools/$1" -c conda-forge "$2" >/dev/null || return 0
		# Not a link: PowerShell's launcher looks for its files beside the path that it was called by.
		printf '#!/bin/sh\nexec "%s" "$@"\n' "$tools/$1/bin/${3:-$1}" >"$tools/bin/$1"
		chmod +x "$tools/bin/$1"
	fi
}

install_kubectl() {
	conda kubectl kubernetes-client
	if ! command -v kubectl >/dev/null; then
		within 600 go build -C test/kubectl -o "$tools/bin/kubectl" . || true
	fi
}

printf '%s, %s CPUs\n' "$(go version)" "$(getconf _NPROCESSORS_ONLN)"
