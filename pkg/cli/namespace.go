package cli

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"
)

// addNamespaceFlag adds kubectl's -n. It is separate from the other connection flags, because it also applies to a bundle.
func addNamespaceFlag(cmd *cobra.Command, namespace *string) {
	cmd.Flags().VarP((*namespaceName)(namespace), "namespace", "n", "Namespace, instead of the context's")
}

// namespaceName refuses a name that no namespace can have. It would select nothing, and so pass every gate.
type namespaceName string

func (n *namespaceName) Type() string { return "string" }

func (n *namespaceName) String() string { return string(*n) }

func (n *namespaceName) Set(name string) error {
	switch {
	case strings.Contains(name, ","):
		return errors.New("it takes one namespace; run the command for each, or use -A")
	case name != "" && len(validation.IsDNS1123Label(name)) > 0:
		return errors.New("a namespace's name has at most 63 lowercase letters, digits and hyphens")
	}
	*n = namespaceName(name)
	return nil
}
