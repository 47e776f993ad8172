package repo

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/cli/internal/fileset"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/values"
)

// Repo is a checkout. It is not safe for concurrent use.
type Repo struct {
	checkout *fileset.Checkout
	git      gitState
	// confirmed is the place of --repo-file, if any.
	confirmed Place
	builds    map[string]build
	// manifests caches [Repo.isManifest] for each file, and mentionsDeployer [Repo.mayHoldDeployer].
	manifests, mentionsDeployer map[string]bool
}

// Open lists the files of a checkout. It is an error if there is nothing to deploy among them.
func Open(dir string) (*Repo, error) {
	checkout, err := fileset.OpenCheckout(dir)
	if err != nil {
		return nil, err
	}
	r := &Repo{checkout: checkout, git: readGit(dir), manifests: map[string]bool{}, builds: map[string]build{}, mentionsDeployer: map[string]bool{}}
	isDeployable := func(name string) bool {
		text, _ := checkout.Read(name) // a build that needs the file reports the error
		return r.isManifest(name) || isValuesFile(name, text)
	}
	if len(checkout.Overlays) == 0 && !slices.ContainsFunc(slices.Concat(checkout.Files, checkout.Templates), isDeployable) {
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
	// outsideGit are the objects that it edits with kubectl on purpose.
	outsideGit []change.Object
	// isDivisible is set if each object's edit is of use without the others, as in a review.
	isDivisible bool
}

func (f Fix) objects() (objects []change.Object) {
	seen := map[change.Object]bool{}
	for _, edit := range f.Edits {
		if !seen[edit.Object] {
			seen[edit.Object] = true
			objects = append(objects, edit.Object)
		}
	}
	if len(f.Settings) > 0 && !seen[f.Workload] {
		objects = append(objects, f.Workload)
	}
	return objects
}

// Diff is a fix as a change of files.
type Diff struct {
	Files []FileDiff
	// InChart is set if it changes the values of a chart, which was not rendered. Confirmed is set if it edits the confirmed place.
	InChart, Confirmed bool
	// Warnings say what is not known about it, and what else it changes.
	Warnings report.Cautions
	// Places are the likeliest lines for the first object of a declined diff that has no edit. isClear is set if the first is not in doubt,
	// and advice says what would settle a tie.
	Places  []Place
	isClear bool
	advice  string
	// outcomes has each object of a diff that is declined, or that leaves some out.
	outcomes []outcome
}

// outcome has the places of one object's edit, or the reason why it has none and the likeliest places.
type outcome struct {
	id     change.Object
	places []Place
	err    error
	// editor is nil if no place could take the edit.
	editor *editor
}

func (o outcome) isDeclined() bool { return o.err != nil }

// Cluster is a checkout together with the cluster that it is compared with.
type Cluster struct {
	*Repo
	snap *snapshot.Snapshot
	// sources are the deployers and custom resources that were read of the cluster, and givenSources what --values has.
	sources, givenSources []values.Source
	// otherApplications have only their files. hasAllApplications is set if the cluster has no further ones.
	otherApplications  []values.Source
	hasAllApplications bool
	// unreadApplications are the names in the tracking IDs of the edited objects, for which ApplicationSets are searched.
	unreadApplications []string
	// gitRepositories has the addresses of Flux's sources, by name. otherNames are those of the checkout's repository that no remote has.
	gitRepositories map[string][]string
	otherNames      []string

	units []*unit
	// readers has the units that read each file, and generated the Applications for named clusters.
	readers   map[string][]*unit
	generated map[string]bool
	// builtHolders has the IDs of the units whose deployers come from a build.
	builtHolders map[string]bool
	unedited     *revised
	// err is why the units are not all known.
	err error

	// These caches let the units be listed again. vagueInputs has the files that each path with a wildcard can lead to.
	vagueInputs     map[string][]string
	readersByFile   map[string][]object
	unitsByManifest map[string][]*unit
}

// In prepares the diffs for the objects of a cluster.
func (r *Repo) In(snap *snapshot.Snapshot) *Cluster {
	c := &Cluster{Repo: r, snap: snap, gitRepositories: map[string][]string{}, builtHolders: map[string]bool{},
		vagueInputs: map[string][]string{}, readersByFile: map[string][]object{}, unitsByManifest: map[string][]*unit{}}
	c.sources, _ = c.readSources(values.ManagersFile)
	c.givenSources, _ = c.readSources(values.GivenFile)
	c.sources = values.WithGivenDeployers(c.sources, c.givenSources)
	c.otherApplications, c.hasAllApplications = c.readSources(values.ReadersFile)
	c.otherApplications = slices.DeleteFunc(c.otherApplications, func(other values.Source) bool {
		return slices.ContainsFunc(c.sources, func(source values.Source) bool { return source.Is(other.Object) })
	})
	c.unedited = c.revise(nil)
	c.noteRepositories()
	return c
}

func (c *Cluster) readSources(file string) (sources []values.Source, exists bool) {
	data, err := c.snap.File(file)
	if err != nil {
		return nil, false
	}
	sources, err = values.Decode(data)
	if err != nil {
		c.err = fmt.Errorf("%s: %w", file, err)
	}
	return sources, true
}

// Diff returns the diff that makes a whole fix and changes nothing else, or the reason why there is none. That of a divisible fix has the
// objects whose edits have a place.
func (c *Cluster) Diff(fix Fix) (Diff, error) {
	diff, err := c.diffWith(fix, c.confirmed)
	first := slices.IndexFunc(diff.outcomes, outcome.isDeclined)
	for i, o := range diff.outcomes {
		if !o.isDeclined() || o.editor == nil {
			continue
		}
		places, isClear := o.editor.likeliestPlaces()
		diff.outcomes[i].places = places
		if i == first {
			diff.Places = places
			diff.isClear = isClear
			diff.advice = o.editor.howToSettle(places)
		}
	}
	return diff, err
}

// diffWith takes a confirmed place for the only object of a fix, or for the first of several that has no proven one. It tries every object,
// and returns the error of the first that has no edit.
func (c *Cluster) diffWith(fix Fix, confirmed Place) (diff Diff, _ error) {
	objects := fix.objects()
	edited := map[string][]byte{}
	files := map[string]FileDiff{}
	var outcomes []outcome
	for _, id := range objects {
		e, err := c.newEditor(id, fix, edited)
		if err != nil {
			outcomes = append(outcomes, outcome{id: id, err: err})
			continue
		}
		untouched := *e
		mayConfirm := confirmed.File != "" && !diff.Confirmed
		if !mayConfirm || len(objects) > 1 {
			err = e.run()
		}
		if mayConfirm && (err != nil || len(objects) == 1) {
			e = &untouched
			diff.Confirmed = true
			if err = e.editAt(confirmed); err != nil {
				return Diff{}, PlaceError{err}
			}
		}
		if err == nil {
			err = c.showChanges(e.current.edited, edited, files)
		}
		if err != nil {
			outcomes = append(outcomes, outcome{id: id, err: err, editor: e})
			continue
		}
		outcomes = append(outcomes, outcome{id: id, places: e.current.changesSince(c.revise(edited))})
		edited = e.current.edited
		diff.Warnings = diff.Warnings.And(e.warnings)
		diff.InChart = diff.InChart || e.editsValues
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		diff.Files = append(diff.Files, files[name])
	}
	switch declined := slices.IndexFunc(outcomes, outcome.isDeclined); {
	case declined >= 0 && fix.isDivisible && len(diff.Files) > 0:
		diff.outcomes = outcomes
	case declined >= 0:
		return Diff{outcomes: outcomes}, outcomes[declined].err
	case len(diff.Files) == 0:
		return Diff{}, errors.New("the fix changes no field of a manifest")
	case confirmed.File != "" && !slices.ContainsFunc(diff.Files, func(f FileDiff) bool { return f.Path == confirmed.File }):
		return Diff{}, PlaceError{errors.New("each object of the fix has its place in another file")}
	}
	return diff, nil
}

// showChanges updates diffs for the files that differ between two revisions. If one of them cannot be shown, it updates none.
func (c *Cluster) showChanges(edited, earlier map[string][]byte, diffs map[string]FileDiff) error {
	changed := maps.Clone(edited)
	maps.DeleteFunc(changed, func(name string, text []byte) bool { return bytes.Equal(text, earlier[name]) })
	shown, err := c.fileDiffs(changed)
	if err != nil {
		return err
	}
	for name := range changed {
		delete(diffs, name) // it may be as committed again
	}
	for _, file := range shown {
		diffs[file.Path] = file
	}
	return nil
}

// changesSince returns the first changed line of each file that differs from an earlier revision. It names only the file if that revision
// has already moved its lines.
func (r *revised) changesSince(earlier *revised) (places []Place) {
	linesOf := func(text []byte) []string { return slices.Collect(strings.Lines(string(text))) }
	for _, name := range slices.Sorted(maps.Keys(r.edited)) {
		// An edited file has been read.
		before, _ := earlier.read(name)
		committed, _ := r.checkout.Read(name)
		if bytes.Equal(before, r.edited[name]) {
			continue
		}
		place := Place{File: name}
		if lines := linesOf(before); len(lines) == len(linesOf(committed)) {
			place.Line = min(slices.IndexFunc(diffLines(lines, linesOf(r.edited[name])), isChanged)+1, len(lines))
		}
		places = append(places, place)
	}
	return places
}

func title(object change.Object) string { return fmt.Sprintf("%s %s", object.Kind, object.Name) }
