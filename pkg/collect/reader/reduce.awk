# Reduces command lines, as head prints them, to known programs and sizing flags.
# Package reader defines the allowlist: programs, launchers, forms, joined, shorts, words, number, longest and main.
# Arguments are separated by \001.
function allowed(value) {
	return (value in words) || length(value) <= longest && value ~ number
}
function keep(word) {
	if (count++ >= 256) return
	if (past && !marked++) kept = kept " " main
	kept = kept " " word
}
# advance follows the arguments of a launcher up to the jar, main class or script.
function advance(word, named) {
	if (valued == "" || past) return
	if (skip) skip = 0
	else if (index(valued, " " word " ")) skip = 1
	else if (!named && word ~ "^[A-Za-z0-9_./]" && !index(word, "=")) past = 1
}
# prefix is the length of the name that a word starts with, if the value follows that name directly.
function prefix(word, name) {
	for (name in joined) if (index(word, name) == 1) return length(name)
	return 0
}
# reduce returns whether the word names a program.
function reduce(word, following, at, name, value) {
	if (word ~ /^[|&]/) program = "" # its short options end with its command
	at = index(word, "=")
	name = at ? substr(word, 1, at - 1) : word
	if (name in forms) {
		value = at ? substr(word, at + 1) : forms[name] == "option" ? following : ""
		if (forms[name] == "switch") {
			if (!at) keep(name)
		} else if (allowed(value)) keep(name "=" value)
	} else if (prefix(word)) {
		if (allowed(substr(word, prefix(word) + 1))) keep(word)
	} else if ((program substr(word, 1, 2)) in shorts) {
		value = length(word) > 2 ? substr(word, 3) : following
		if (allowed(value)) keep(substr(word, 1, 2) value)
	} else if (!at && word !~ /^-/) {
		sub(/.*\//, "", word)
		sub(/[0-9.:]+$/, "", word)
		if (word in launchers) {
			valued = launchers[word]
			past = marked = skip = 0
		}
		if (word in programs) {
			keep(program = word)
			return 1
		}
	}
	return 0
}
# An empty command line belongs to a process that is exiting, and a truncated one may lack a flag.
function flush() {
	if (file ~ /\/proc\/[0-9]+\/cmdline <==$/ && seen && size < most) printf "\n%s\n%s", file, kept
	kept = program = valued = ""
	count = size = seen = past = marked = skip = 0
}
index($0, header) == 1 {
	flush()
	file = $0
	next
}
{
	size += length($0) + 1
	program = "" # a new line is a new command
	gsub(/["\047]/, " ")
	gsub(/;/, " | ")
	n = 0
	arguments = split($0, argument, "\001")
	for (a = 1; a <= arguments; a++) {
		parts = split(argument[a], part, " ")
		for (i = 1; i <= parts; i++) {
			list[++n] = part[i]
			starts[n] = i == 1 && a > 1
		}
	}
	for (i = 1; i <= n; i++) {
		named = reduce(list[i], i < n ? list[i + 1] : "")
		if (starts[i]) advance(list[i], named)
		if (!seen++ && program == "") keep("...")
	}
}
END { flush() }
