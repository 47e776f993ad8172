// Package records groups the formats of data that the collector stores in a snapshot and that the rules read.
//
//   - podscope has the workloads and selectors whose pods were all listed.
//   - values has the outline of Helm values and custom resources, and the search for a key in it.
//   - unread has the paths of the gaps of failed requests that have no file.
//   - writers has what is kept of managedFields.
//   - deviceplugin has the checkpoint of the kubelet's device manager.
//   - runs has what was recorded of a container's runs, and dryrun the API server's answers to dry runs.
package records
