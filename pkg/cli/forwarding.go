package cli

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/render"
)

// addForwardFlag adds --access to a command that reads no node, where it only decides on port-forwards.
func (o *accessOptions) addForwardFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.forwardAccess, "access", "", "api forbids a port-forward to Prometheus or Karpenter. Default: $"+accessVariable)
	o.forwardAccess = os.Getenv(accessVariable)
	mustRegisterCompletion(cmd, "access", cobra.FixedCompletions(accessValues, cobra.ShellCompDirectiveNoFileComp))
}

// validateForwardFlag rejects a value of that flag that could be a mistyped api.
func (o *accessOptions) validateForwardFlag() error {
	if o.forwardAccess != os.Getenv(accessVariable) && !slices.Contains(accessValues, o.forwardAccess) {
		return fmt.Errorf("--access=%q must be one of: %s", o.forwardAccess, strings.Join(accessValues, ", "))
	}
	return nil
}

// forwarding returns what allows and announces port-forwards, or nil if the user chose read-only access. That a command reads only the API
// by default does not forbid them.
func (o *accessOptions) forwarding(announce func(string)) collect.Forwarding {
	chosen := cmp.Or(o.forwardAccess, os.Getenv(accessVariable))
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
