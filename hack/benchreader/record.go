package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/collect/reader"
)

// memoryLimitKiB is that of the debug pod.
const memoryLimitKiB = 64 << 10

// recorderSteps are the kinds of samples that the recorder takes of one pod, with the longest that each may take. A run of two seconds
// needs the plain sample five times a second, and one search that ends in time to read its command line.
var recorderSteps = []struct {
	name   string
	detail reader.Detail
	most   time.Duration
}{
	{"sample", reader.Detail{Status: true}, 200 * time.Millisecond},
	{"search", reader.Detail{Locate: true, Find: true}, time.Second},
}

// benchRecorder prints the cost of each kind of sample, and returns those that exceed their bound.
func (b bench) benchRecorder(root string, pods int) (slow []error, err error) {
	const samples = 20
	setup, _, err := b.record(root, reader.Detail{}, 0)
	if err != nil {
		return nil, err
	}
	for _, step := range recorderSteps {
		total, peakKiB, err := b.record(root, step.detail, samples)
		if err != nil {
			return nil, err
		}
		each := max(total-setup, 0) / samples
		fmt.Printf("%4d pods  %-6s %6.2f s  shell of %d KiB  at most %s, for the recorder\n", pods, step.name, each.Seconds(), peakKiB, step.most)
		if each > step.most || peakKiB > memoryLimitKiB/2 { // the other half is for the tools that the shell starts
			slow = append(slow, fmt.Errorf("%d pods, recorder's %s: %s and %d KiB", pods, step.name, each, peakKiB))
		}
	}
	return slow, nil
}

var peakResident = regexp.MustCompile(`VmHWM:\s*(\d+) kB`)

// record finds a pod, and then takes some samples of it. It returns the time that the CPU limit needs for all that, and the shell's
// peak memory.
func (b bench) record(root string, detail reader.Detail, count int) (took time.Duration, peakKiB int, err error) {
	o := reader.Options{Root: root, Scope: reader.Table, Records: true, Programs: reader.Programs{CommandLines: true}, Mark: 0x5eed5eed}
	args := o.Command()
	cmd := exec.Command(filepath.Join(b.tools, args[0]), args[1:]...)
	cmd.Env = []string{"PATH=" + b.tools}
	cmd.Stderr = os.Stderr
	in, errIn := cmd.StdinPipe()
	out, errOut := cmd.StdoutPipe()
	if err := errors.Join(errIn, errOut); err != nil {
		return 0, 0, err
	}
	if err := cmd.Start(); err != nil {
		return 0, 0, err
	}
	err = askForSamples(in, out, o, detail, count)
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid))
	if m := peakResident.FindSubmatch(status); m != nil {
		peakKiB, _ = strconv.Atoi(string(m[1]))
	} else if err == nil {
		err = errors.New("the shell's memory was not measured")
	}
	if err := errors.Join(err, in.Close(), cmd.Wait()); err != nil {
		return 0, 0, err
	}
	return time.Duration(float64(cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime()) / quota), peakKiB, nil
}

func askForSamples(in io.Writer, out io.Reader, o reader.Options, detail reader.Detail, count int) error {
	if _, err := io.WriteString(in, o.Script()); err != nil {
		return err
	}
	samples, err := reader.NewSamples(out, in, o, time.Now)
	if err != nil {
		return err
	}
	for d := (reader.Detail{Locate: true, Find: true}); count >= 0; d, count = detail, count-1 {
		r, err := samples.Record([]string{podUID(0)}, d)
		if err != nil {
			return err
		}
		if len(r.Samples[0].Files) == 0 {
			return errors.New("the pod was not found")
		}
	}
	return nil
}
