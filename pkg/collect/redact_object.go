package collect

import "github.com/noderes/kubectl-noderes/pkg/internal/input/allowlist"

// RedactObject returns what a bundle keeps of the JSON of an object. resource is its list, such as "deployments" or
// "nodepools.karpenter.sh". Of an object whose resource no bundle has, it keeps the metadata that it keeps of all objects.
func RedactObject(resource string, data []byte) ([]byte, error) {
	object, err := decodeObject(data)
	if err != nil {
		return nil, err
	}
	if allowlist.Section(resource) == nil {
		resource = "object"
	}
	kept, _, err := redactObject(object, resource, own)
	return kept, err
}
