// Package inputs names the files in which a bundle records how it was read from the user's manifests and pasted texts.
package inputs

const (
	// UnreadFile lists the files that may hold a workload, and were not read.
	UnreadFile = "cluster/unread-files.json"
	// DroppedInput is the path of the gap for a manifest that is not valid, and for an input that cannot be read beside another.
	DroppedInput = "manifests"
	// AssumedWholeFile exists if only the pods themselves suggest that they are all those of the cluster.
	AssumedWholeFile = "cluster/pods-assumed-whole"
	// VariantsFolder has a numbered folder for each entry of VariantsFile.
	VariantsFolder = "variants"
	// VariantsFile lists the manifests that are checked apart from the lists in cluster/.
	VariantsFile = VariantsFolder + "/index.json"
)
