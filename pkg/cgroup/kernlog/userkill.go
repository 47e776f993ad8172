package kernlog

import (
	"bytes"
	"strings"
)

// UserKill is a kill by a program that watches memory from outside the kernel. The
// kernel's oom_kill does not count it.
type UserKill struct {
	Time   Stamp
	Line   int // number of the line, from 1
	Killer Killer
	// Cgroup is the path that was killed as a whole, or from a line of systemd's own
	// its last element only; "" where a single process was.
	Cgroup string
	// PID and Task are the process that earlyoom killed, whose cgroup it does not log. They are empty for other killers.
	PID  int64
	Task string
	// Cause is the killer's reason, "memory pressure for /kubepods.slice being
	// 61.56% > 60.00% for > 20s with reclaim activity"; "" where the line has none.
	Cause string
	Text  string // the message, cut to 300 bytes
}

// Killer is who killed.
type Killer string

// The programs whose lines are known.
const (
	SystemdOOMD Killer = "systemd-oomd"
	TalosOOM    Killer = "Talos' OOM controller"
	EarlyOOM    Killer = "earlyoom"
	MetaOOMD    Killer = "oomd"
	// UnitOOM is systemd, which ends a unit as a whole when the kernel killed one of its processes (OOMPolicy=).
	UnitOOM Killer = "systemd"
)

const (
	maxUserKills = 10000 // that are kept of one log
	maxUserText  = 300
)

// parseUnitOOM detects that systemd stops a unit after an OOM kill. The line "UNIT: A process of this unit has been killed by the OOM
// killer." is then followed by "UNIT: Killing process 17092 (metrics-server) with signal SIGKILL." (unit.c, cgroup.c).
func (p *parser) parseUnitOOM(number int, h *head, text []byte) {
	if string(h.writer) != "systemd" {
		return
	}
	message := string(text[:min(len(text), maxMessage)])
	unit, event, ok := strings.Cut(message, ": ")
	switch {
	case !ok || !isUnitName(unit):
		return
	case event == "A process of this unit has been killed by the OOM killer.":
		p.oomUnit = unit
	case unit == p.oomUnit && strings.HasPrefix(event, "Killing process ") && strings.HasSuffix(strings.TrimSuffix(event, "."), " with signal SIGKILL"):
		p.oomUnit = ""
		p.addUserKill(number, h, UserKill{Killer: UnitOOM, Cgroup: unit, Cause: "an OOM kill of another process in the same unit", Text: message[:min(len(message), maxUserText)]})
	}
}

// addUserKill records a kill by a userspace OOM killer with its time and line number, up to maxUserKills.
func (p *parser) addUserKill(number int, h *head, k UserKill) {
	if len(p.log.UserKills) < maxUserKills {
		k.Time = p.stampOf(h)
		k.Line = number
		p.log.UserKills = append(p.log.UserKills, k)
	}
}

// parseUserKill parses the message of a userspace OOM killer. It is trusted only under that program's syslog name.
func parseUserKill(h *head, text []byte) (k UserKill, ok bool) {
	message := text[:min(len(text), maxMessage)]
	switch {
	case bytes.HasPrefix(message, []byte("[talos] ")):
		k, ok = parseTalos(message)
	case string(h.writer) == "oomd", bytes.HasPrefix(message, []byte("oomd kill: ")):
		k, ok = parseMetaOOMD(string(message))
	case string(h.writer) == "systemd-oomd":
		k, ok = parseOOMD(string(message))
	case string(h.writer) == "systemd":
		k, ok = parseUnitKill(string(message))
	case string(h.writer) == "earlyoom":
		k, ok = parseEarlyOOM(message)
	}
	if ok {
		k.Text = string(text[:min(len(text), maxUserText)])
	}
	return k, ok
}

// parseOOMD reads "Killed PATH due to CAUSE", which newer versions precede by
// "Marked PATH for killing due to CAUSE" (systemd 247 to 257, oomd-manager.c).
func parseOOMD(text string) (UserKill, bool) {
	rest, ok := strings.CutPrefix(text, "Killed ")
	middle := " due to "
	if !ok {
		rest, ok = strings.CutPrefix(text, "Marked ")
		if !ok {
			return UserKill{}, false
		}
		middle = " for killing due to "
	}
	path, cause, ok := strings.Cut(rest, middle)
	return UserKill{Killer: SystemdOOMD, Cgroup: path, Cause: cause}, ok && strings.HasPrefix(path, "/")
}

// parseUnitKill reads "UNIT: systemd-oomd killed 5 process(es) in this unit."
// (unit.c).
func parseUnitKill(text string) (UserKill, bool) {
	unit, rest, ok := strings.Cut(text, ": systemd-oomd killed ")
	return UserKill{Killer: SystemdOOMD, Cgroup: unit}, ok && isUnitName(unit) && strings.Contains(rest, "process(es) in this unit")
}

func isUnitName(text string) bool { return text != "" && !strings.Contains(text, " ") }

// parseTalos parses `[talos] Sending SIGKILL to cgroup {…, "controller": "runtime.OOMController", "cgroup": "/sys/fs/cgroup/PATH"}`
// (Talos 1.12 and 1.13, controllers/runtime/oom.go). That controller reacts to memory pressure.
func parseTalos(text []byte) (UserKill, bool) {
	_, fields, ok := bytes.Cut(text, []byte(" Sending SIGKILL to cgroup "))
	if !ok {
		return UserKill{}, false
	}
	// Pastes often lack the other fields, or their end.
	_, path, ok := strings.Cut(string(fields), "/sys/fs/cgroup")
	if end := strings.IndexAny(path, `" `); end >= 0 {
		path = path[:end]
	}
	return UserKill{Killer: TalosOOM, Cgroup: path, Cause: "node memory pressure, unless OOMConfig sets another trigger"}, ok && strings.HasPrefix(path, "/")
}

// parseMetaOOMD parses a kill by Meta's oomd: "50.85 49.35 30.53 PATH 6905962496 ruleset:[NAME] detectorgroup:[CAUSE]
// killer:kill_by_swap_usage v2". A dry run, which logs "killer:(dry)", does not match.
func parseMetaOOMD(text string) (UserKill, bool) {
	before, rest, _ := strings.Cut(text, " ruleset:[")
	_, rest, _ = strings.Cut(rest, " detectorgroup:[")
	cause, _, ok := strings.Cut(rest, "] killer:kill_")
	words := strings.Fields(before)
	if !ok || len(words) < 2 {
		return UserKill{}, false
	}
	return UserKill{Killer: MetaOOMD, Cgroup: "/" + strings.TrimPrefix(words[len(words)-2], "/"), Cause: "its detector " + cause}, true
}

// parseEarlyOOM parses `sending SIGTERM to process 7378 uid 1000 "tail": oom_score 156, …` (earlyoom, kill.c). Versions up to 1.2 omit
// the uid.
func parseEarlyOOM(text []byte) (UserKill, bool) {
	k := UserKill{Killer: EarlyOOM}
	rest, ok := bytes.CutPrefix(text, []byte("sending SIG"))
	if !ok {
		return k, false
	}
	signal, rest, ok := bytes.Cut(rest, []byte(" to process "))
	if !ok || (string(signal) != "TERM" && string(signal) != "KILL") {
		return k, false
	}
	digits, rest, _ := bytes.Cut(rest, []byte(" "))
	k.PID, ok = parseID(digits)
	if !ok {
		return k, false
	}
	_, name, ok := bytes.Cut(rest[:min(len(rest), 64)], []byte(`"`))
	end := bytes.LastIndex(name, []byte(`": `))
	if !ok || end < 0 {
		return k, false
	}
	k.Task = string(name[:min(end, maxComm)])
	k.Cause = "low memory on the node"
	return k, true
}
