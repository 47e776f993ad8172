package facts

import "github.com/noderes/kubectl-noderes/pkg/internal/input/fragment"

// Unseen reports whether the pod comes from a partial input that does not show the field. Such a field is unknown, not unset.
func (c *Pod) Unseen(field fragment.Field) bool { return fragment.Unseen(&c.Object.ObjectMeta, field) }

// IsFragment reports whether the input shows only a part of the pod.
func (c *Pod) IsFragment() bool { return fragment.IsPartial(&c.Object.ObjectMeta) }

// IsManifest reports whether only the pod's spec is known, because it is from a file and was never seen in a cluster.
func (c *Pod) IsManifest() bool { return c.Snap != nil && c.Snap.IsManifest(c.Object) }
