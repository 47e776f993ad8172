package cli

import (
	"os"
	"sync"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/render"
)

// forwarding returns what allows and announces port-forwards, or nil if the user chose read-only access. That a command reads only the API
// by default does not forbid them.
func (o *accessOptions) forwarding(announce func(string)) collect.Forwarding {
	chosen := os.Getenv(accessVariable) // a command without the flag obeys the variable too
	if o.accessFlag != nil && o.accessFlag.Changed {
		chosen = o.access
	}
	if chosen == string(collect.AccessAPI) {
		return nil
	}
	var announced sync.Map
	return func(pod types.NamespacedName) {
		if _, isRepeated := announced.LoadOrStore(pod, true); !isRepeated {
			announce(render.Escape("Using a port-forward to pod " + pod.String() + ", because the API server's proxy does not reach it. " + accessVariable + "=api forbids this."))
		}
	}
}
