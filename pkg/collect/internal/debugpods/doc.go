// Package debugpods owns the life cycle of debug pods: it creates one, waits for it, reads in it and deletes it on every path.
// [Manager] does that for one reading, and [Streams] keeps a pod for repeated samples. Package nodepod has the pod's spec.
package debugpods
