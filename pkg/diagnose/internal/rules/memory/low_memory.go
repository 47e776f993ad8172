package memory

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kernlog"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
)

// exhaustedLowMemory reports whether a node OOM happened on a 32-bit kernel with high memory, and returns the size of its low memory.
func exhaustedLowMemory(k kernlog.Kill) (low string, ok bool) {
	if !k.Global || k.HighMemPages == 0 || k.HighMemPages >= k.RAMPages {
		return "", false
	}
	return check.Bytes((k.RAMPages - k.HighMemPages) * k.PageKB() * 1024), true
}

// lowMemory is [exhaustedLowMemory] for the verdict's last kill.
func (v oomVerdict) lowMemory() (string, bool) {
	if n := len(v.kills); n > 0 && v.limit == limitNode {
		return exhaustedLowMemory(v.kills[n-1].Kill)
	}
	return "", false
}

func lowMemoryHeadline(whose, low string) string {
	return fmt.Sprintf("%s 32-bit kernel exhausted its %s of low memory", whose, low)
}

func lowMemoryFix(low string) check.Remedy {
	return check.Remedy{
		Summary: "Install a 64-bit operating system on the node, so that the kernel can use all memory.",
		Effect:  fmt.Sprintf("A 32-bit kernel keeps its own data, such as page tables and file metadata, in the first %s. When that fills, the kernel kills processes even if other memory is free.", low),
	}
}
