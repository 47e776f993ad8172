//go:build !linux

package growth

import "os/exec"

// outputOnOneCPU leaves the choice of the CPU to the system, so the ratios vary more than on Linux.
func outputOnOneCPU(cmd *exec.Cmd) ([]byte, error) { return cmd.Output() }
