# Reads the threads and command lines of the containers asked about. $inspect is a pattern
# of their cgroups, and $programs the folders of their processes.
programs=

# select_programs picks them from $found.
select_programs() {
	programs=$(
		set -f
		count=0 previous=
		for line in $(printf '%s\n' "$found" | grep -E "$inspect" 2>/dev/null); do
			[ "${line%%/cgroup:*}" != "$previous" ] || continue
			previous=${line%%/cgroup:*} count=$((count + 1))
			[ "$count" -le "$most_programs" ] || break
			printf '%s\n' "$previous"
		done
	)
}

find_programs() {
	if [ -n "$levels" ]; then
		found=$(in_pods 2>/dev/null)
		select_programs
		return
	fi
	# Inside a container they are the other processes of this cgroup. No subshell, which would be one.
	count=0 ours=
	{ read -r ours <"$base/proc/self/cgroup"; } 2>/dev/null
	for file in "$base"/proc/[0-9]*/cgroup; do
		{ read -r group <"$file"; } 2>/dev/null && [ "$group" = "$ours" ] && [ "$file" != "$base/proc/$$/cgroup" ] || continue
		programs=$programs${file%/cgroup}$IFS count=$((count + 1))
		[ "$count" -lt "$most_programs" ] || break
	done
}

each_program() { # FILE
	set -f
	for folder in $programs; do names "$folder/$1"; done
}

statuses() { each_program status; }

threads() {
	left=$most_threads
	for folder in $programs; do
		set -- "$folder"/task/[0-9]*/schedstat
		[ "$#" -gt "$left" ] || { names "$@" && left=$((left - $#)); }
	done
}

# command_lines sends only what $reduce keeps, and no errors. Reading one can block on the
# memory map of a process that is thrashing, so the debug pod gives it a time limit.
command_lines() {
	[ -n "$reduce" ] && [ -n "$programs" ] || return 0
	set -- head
	[ -z "$skip" ] || ! timeout 5 sleep 0 2>/dev/null || set -- timeout 5 head
	{
		each_program cmdline | xargs -0 -s 100000 "$@" -v -c "$most_command" "$mark/dev/null" | tr '\000' '\001' |
			awk -v "header===> $mark" -v "most=$most_command" "$reduce"
	} 2>/dev/null
}
