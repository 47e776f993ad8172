// Package cgroup reads the cgroup v2 files of a Kubernetes node, and computes the values that the kubelet and the runtime write there.
//
// To read a cgroup, make a [Group] from the node's root file system, such as os.DirFS("/"), and a path. [PodPath] returns the path of a
// pod. Each method of a Group is named after the file that it reads. For the expected values, call [PodValues] or [ContainerValues].
//
// Missing data is never a zero. An absent or unreadable file gives the file system's error, and an empty or damaged one a [*ParseError].
// If a file lacks a key, the accessor's second result is false.
package cgroup
