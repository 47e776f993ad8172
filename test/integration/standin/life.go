package standin

import (
	"fmt"
	"io/fs"
	"math"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// housekeeping is how often cAdvisor reads each cgroup, one after the other.
const housekeeping = 10 * time.Second

// A Life lets the node go on from its last sample, by its own clock: every counter grows as it did between the two samples, in the
// files of the node and in what the kubelet tells of them, which is some seconds old.
type Life struct {
	machine  *Machine
	begun    time.Time
	between  time.Duration // the samples
	uptime   time.Duration
	groups   []string             // by path, in the order in which cAdvisor reads them
	counters map[string][2]string // of both samples, by file
	recorded []byte
}

// counterFiles are those of a cgroup that end each line with a counter.
var counterFiles = []string{"cpu.stat", "cpu.pressure", "memory.pressure", "io.pressure"}

const cgroups = "sys/fs/cgroup"

// Live begins one, until stop is called.
func (k *Kubelet) Live(recorded *snapshot.Node, uids map[types.UID]types.UID) (l *Life, stop func(), err error) {
	samples := recorded.Samples()
	first := samples[0]
	last := samples[len(samples)-1]
	present := renamer(uids)
	l = &Life{machine: k.machine, begun: time.Now(), between: last.Uptime - first.Uptime, uptime: last.Uptime, counters: map[string][2]string{}, recorded: k.Answer(CAdvisor, nil)}
	if err := fs.WalkDir(last.Files, cgroups, func(file string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !slices.Contains(counterFiles, path.Base(file)) {
			return err
		}
		now, err := fs.ReadFile(last.Files, file)
		if err != nil {
			return err
		}
		before, err := fs.ReadFile(first.Files, file)
		if err != nil {
			before = now // a cgroup that was made between the samples
		}
		name := string(present([]byte(file)))
		l.counters[name] = [2]string{string(before), string(now)}
		if path.Base(file) == "cpu.stat" {
			l.groups = append(l.groups, strings.TrimPrefix(path.Dir(name), cgroups))
		}
		return nil
	}); err != nil {
		return nil, nil, err
	}
	slices.Sort(l.groups)
	date, err := os.ReadFile(filepath.Join(l.machine.tools, "date"))
	if err != nil {
		return nil, nil, err
	}
	if err := l.machine.replace(filepath.Join(l.machine.tools, "date"), "#!/bin/sh\nPATH=/usr/bin:/bin exec date \"$@\"\n", 0o755); err != nil {
		return nil, nil, err
	}
	k.live(l)
	return l, func() {
		k.live(nil)
		_ = l.write(l.begun)
		_ = l.machine.replace(filepath.Join(l.machine.tools, "date"), string(date), 0o755)
	}, nil
}

func (k *Kubelet) live(l *Life) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.life = l
}

// replace changes a file at once, so that nobody reads a part.
func (m *Machine) replace(file, text string, mode os.FileMode) error {
	next := filepath.Join(filepath.Dir(m.root), "next")
	if err := os.WriteFile(next, []byte(text), mode); err != nil {
		return err
	}
	return os.Rename(next, file)
}

// write brings the node's files to a moment.
func (l *Life) write(now time.Time) error {
	for file := range l.counters {
		if err := l.machine.replace(filepath.Join(l.machine.root, file), l.text(file, now), 0o644); err != nil {
			return err
		}
	}
	up := (l.uptime + now.Sub(l.begun)).Seconds()
	return l.machine.replace(filepath.Join(l.machine.root, "proc/uptime"), fmt.Sprintf("%.2f %.2f\n", up, up), 0o644)
}

// goOn keeps the node's files at the present until a command has ended; stopped is closed once they stand still.
func (l *Life) goOn(ended <-chan struct{}) (stopped <-chan struct{}, err error) {
	if err := l.write(time.Now()); err != nil {
		return nil, err
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case <-ended:
				return
			case <-time.After(200 * time.Millisecond):
				_ = l.write(time.Now())
			}
		}
	}()
	return done, nil
}

var lastNumber = regexp.MustCompile(`(?m)\d+$`)

// text is a file at a moment.
func (l *Life) text(file string, now time.Time) string {
	both := l.counters[file]
	before := lastNumber.FindAllString(both[0], -1)
	i := -1
	return lastNumber.ReplaceAllStringFunc(both[1], func(number string) string {
		i++
		if i >= len(before) {
			return number
		}
		a, errA := strconv.ParseInt(before[i], 10, 64)
		b, errB := strconv.ParseInt(number, 10, 64)
		if errA != nil || errB != nil || b < a {
			return number
		}
		return strconv.FormatInt(b+int64(math.Floor(float64(b-a)*float64(now.Sub(l.begun))/float64(l.between))), 10)
	})
}

// read is when cAdvisor last read a cgroup: each has its turn.
func (l *Life) read(group int, now time.Time) time.Time {
	turn := housekeeping * time.Duration(group) / time.Duration(len(l.groups))
	return now.Add(-(now.Sub(l.begun) + housekeeping - turn) % housekeeping)
}

// Counted is how long ago the kubelet has read the last of the cgroups whose path has a word in it.
func (l *Life) Counted(word string) time.Duration {
	now := time.Now()
	least := housekeeping
	for i, group := range l.groups {
		if strings.Contains(group, word) {
			least = min(least, now.Sub(l.read(i, now)))
		}
	}
	return least
}

// told are the series of the kubelet that are counters in a cgroup's files.
var told = map[string][2]string{
	"container_cpu_usage_seconds_total":               {"cpu.stat", "usage_usec"},
	"container_cpu_cfs_periods_total":                 {"cpu.stat", "nr_periods"},
	"container_cpu_cfs_throttled_periods_total":       {"cpu.stat", "nr_throttled"},
	"container_cpu_cfs_throttled_seconds_total":       {"cpu.stat", "throttled_usec"},
	"container_pressure_cpu_waiting_seconds_total":    {"cpu.pressure", "some"},
	"container_pressure_cpu_stalled_seconds_total":    {"cpu.pressure", "full"},
	"container_pressure_memory_waiting_seconds_total": {"memory.pressure", "some"},
	"container_pressure_memory_stalled_seconds_total": {"memory.pressure", "full"},
	"container_pressure_io_waiting_seconds_total":     {"io.pressure", "some"},
	"container_pressure_io_stalled_seconds_total":     {"io.pressure", "full"},
}

var series = regexp.MustCompile(`(?m)^(container_[a-z_]+)(\{.*\bid="([^"]*)".*\}) (\S+) \d+$`)

// metrics are what the kubelet tells at a moment.
func (l *Life) metrics(now time.Time) []byte {
	return series.ReplaceAllFunc(l.recorded, func(line []byte) []byte {
		m := series.FindSubmatch(line)
		group, known := slices.BinarySearch(l.groups, strings.TrimSuffix(string(m[3]), "/"))
		if !known {
			return line
		}
		at := l.read(group, now)
		value := string(m[4])
		if from, counts := told[string(m[1])]; counts {
			for text := range strings.Lines(l.text(path.Join(cgroups, string(m[3]), from[0]), at)) {
				if strings.HasPrefix(text, from[1]+" ") {
					n, _ := strconv.ParseFloat(lastNumber.FindString(strings.TrimSpace(text)), 64)
					if strings.Contains(string(m[1]), "_seconds_") {
						n /= 1e6
					}
					value = strconv.FormatFloat(n, 'g', -1, 64)
				}
			}
		}
		return fmt.Appendf(nil, "%s%s %s %d", m[1], m[2], value, at.UnixMilli())
	})
}
