package growth

import (
	"errors"
	"os/exec"
	"runtime"

	"golang.org/x/sys/unix"
)

// outputOnOneCPU runs cmd on the first CPU that the test may use. A process inherits the affinity of the thread that starts it.
func outputOnOneCPU(cmd *exec.Cmd) ([]byte, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var allowed, first unix.CPUSet
	if err := unix.SchedGetaffinity(0, &allowed); err != nil {
		return nil, err
	}
	cpu := 0
	for !allowed.IsSet(cpu) {
		cpu++
	}
	first.Set(cpu)
	if err := unix.SchedSetaffinity(0, &first); err != nil {
		return nil, err
	}
	out, err := cmd.Output()
	return out, errors.Join(err, unix.SchedSetaffinity(0, &allowed))
}
