package facts

// Signal is a Unix signal, which an exit code encodes as 128 plus its number.
type Signal struct{ Name, Means string }

// SignalOf returns the signal that an exit code of 128+N stands for. It returns false if the code is not that of a known fatal signal.
func SignalOf(exitCode int32) (Signal, bool) {
	s, ok := signals[exitCode-128]
	return s, ok
}

// signals are those that end a program, by their numbers on Linux.
var signals = map[int32]Signal{
	1:  {"SIGHUP", ""},
	2:  {"SIGINT", ""},
	3:  {"SIGQUIT", ""},
	4:  {"SIGILL", ""},
	5:  {"SIGTRAP", ""},
	6:  {"SIGABRT", "usually raised by the program itself, for example when its heap is exhausted"},
	7:  {"SIGBUS", "mapped memory was unavailable, such as huge pages beyond a limit or a truncated file"},
	8:  {"SIGFPE", ""},
	9:  {"SIGKILL", "an OOM kill, a failed probe, an expired grace period, an eviction or a manual kill; the data do not show which"},
	11: {"SIGSEGV", ""},
	13: {"SIGPIPE", ""},
	14: {"SIGALRM", ""},
	15: {"SIGTERM", "a request to stop"},
	31: {"SIGSYS", ""},
}
