// Package repo turns a fix into a diff of a checkout. It finds the scalar that sets each field, edits its bytes, and builds the result in
// memory to check it. It declines wherever it is not sure, and its errors are sentences for the user that quote no value of a file.
//
// A [unit] is something that is deployed from the checkout, and a [revised] checkout is one with edited files. docs/reference/gitops.md has
// the rules.
package repo

import (
	"errors"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/cli/internal/fileset"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/values"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Repo is a checkout. It is not safe for concurrent use.
type Repo struct {
	checkout *fileset.Checkout
	git      gitState
	// manifests are the files with objects.
	manifests map[string]bool
	builds    map[string]build
	// mentionsDeployer caches [Repo.mayHoldDeployer] for each file.
	mentionsDeployer map[string]bool
}

// Open lists the files of a checkout. It is an error if there is nothing to deploy among them.
func Open(dir string) (*Repo, error) {
	checkout, err := fileset.OpenCheckout(dir)
	if err != nil {
		return nil, err
	}
	r := &Repo{checkout: checkout, git: readGit(dir), manifests: map[string]bool{}, builds: map[string]build{}, mentionsDeployer: map[string]bool{}}
	hasValues := false
	for _, name := range checkout.Files {
		text, _ := checkout.Read(name) // a build that needs the file reports the error
		if isManifest(text) {
			r.manifests[name] = true
		}
		hasValues = hasValues || isValuesFile(name, text)
	}
	if len(r.manifests)+len(checkout.Overlays) == 0 && !hasValues {
		return nil, errors.New("it has no manifest, kustomization or Helm values")
	}
	return r, nil
}

// Fix is what to change.
type Fix struct {
	// Edits are those of objects that a repository can hold.
	Edits []change.Edit
	// Settings are changes of the arguments or variables of Container, in Workload.
	Settings  []report.Setting
	Workload  change.Object
	Container string
}

// Diff is a fix as a change of files.
type Diff struct {
	Files []FileDiff
	// InChart is set if it changes the values of a chart, which was not rendered.
	InChart bool
	// Warnings say what is not known about it, and what else it changes.
	Warnings report.Cautions
}

// Cluster is a checkout together with the cluster that it is compared with.
type Cluster struct {
	*Repo
	snap *snapshot.Snapshot
	// sources are the deployers and custom resources that were read of the cluster.
	sources []values.Source
	// otherApplications have only their files. hasAllApplications is set if the cluster has no further ones.
	otherApplications  []values.Source
	hasAllApplications bool
	units              []*unit
	// readers has the units that read each file.
	readers map[string][]*unit
	// gitRepositories has the addresses of Flux's sources, by name.
	gitRepositories map[string][]string
	// vagueInputs has the files that each path with a wildcard can lead to.
	vagueInputs map[string][]string
	unedited    *revised
	// err is why the units are not all known.
	err error
}

// In finds what is deployed from the checkout, to this cluster and to others.
func (r *Repo) In(snap *snapshot.Snapshot) *Cluster {
	c := &Cluster{Repo: r, snap: snap, readers: map[string][]*unit{}, gitRepositories: map[string][]string{}, vagueInputs: map[string][]string{}}
	if data, err := snap.File(values.ManagersFile); err == nil {
		c.sources, c.err = values.Decode(data)
	}
	if data, err := snap.File(values.ReadersFile); err == nil {
		listed, err := values.Decode(data)
		c.hasAllApplications = err == nil
		c.otherApplications = slices.DeleteFunc(listed, func(other values.Source) bool {
			return slices.ContainsFunc(c.sources, func(source values.Source) bool { return source.Is(other.Object) })
		})
	}
	c.unedited = c.revise(nil)
	c.findUnits()
	return c
}

// Diff returns the diff that makes a whole fix and changes nothing else, or the reason why there is none.
func (c *Cluster) Diff(fix Fix) (Diff, error) {
	if c.err != nil {
		return Diff{}, c.err
	}
	var objects []change.Object
	for _, edit := range fix.Edits {
		if !slices.Contains(objects, edit.Object) {
			objects = append(objects, edit.Object)
		}
	}
	if len(fix.Settings) > 0 && !slices.Contains(objects, fix.Workload) {
		objects = append(objects, fix.Workload)
	}
	var diff Diff
	edited := map[string][]byte{}
	for _, object := range objects {
		e, err := c.newEditor(object, fix, edited)
		if err == nil {
			err = e.run()
		}
		if err != nil {
			return Diff{}, err
		}
		edited = e.current.edited
		diff.Warnings = diff.Warnings.And(e.warnings)
		diff.InChart = diff.InChart || e.editsValues
	}
	var err error
	diff.Files, err = c.fileDiffs(edited)
	if err == nil && len(diff.Files) == 0 {
		err = errors.New("the fix changes no field of a manifest")
	}
	return diff, err
}

func title(object change.Object) string { return fmt.Sprintf("%s %s", object.Kind, object.Name) }
