// Package inputs names the files in which a bundle records how it was read from the user's manifests.
package inputs

const (
	// UnreadFile lists the files that may hold a workload, and were not read.
	UnreadFile = "cluster/unread-files.json"
	// VariantsFolder has a numbered folder for each entry of VariantsFile.
	VariantsFolder = "variants"
	// VariantsFile lists the differing manifests that share a name.
	VariantsFile = VariantsFolder + "/index.json"
)
