// Package records groups the formats of data that the collector stores in a snapshot and that the rules read.
//
//   - dryrun has the results of the API server's check of a fix.
//   - runs has the container runs that explain --wait and verify record.
//   - podscope has the workloads and selectors whose pods were all listed.
//   - values has the outline of Helm values and custom resources, and the search for a key in it.
//   - writers has what is kept of managedFields.
//   - deviceplugin has the checkpoint of the kubelet's device manager.
package records
