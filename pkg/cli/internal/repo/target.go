package repo

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/values"
	"github.com/noderes/kubectl-noderes/pkg/internal/revision"
)

// This file finds the one unit that deploys an object of the cluster.

func metadataOf(object document) *metav1.ObjectMeta {
	var metadata metav1.ObjectMeta
	_ = json.Unmarshal(revision.Encode(object["metadata"]), &metadata) // the snapshot has validated it
	return &metadata
}

// findUnit sets e.unit, and the stand-in if the checkout has no manifest of the object.
func (e *editor) findUnit() error {
	metadata := metadataOf(e.stored)
	if owner := e.appliedOwnerOf(metadata); owner != nil {
		metadata = &owner.Metadata
		e.owner = owner
	}
	deployer := e.liveDeployerOf(metadata)
	if deployer == nil {
		if release := values.ReleaseOf(metadata); release != "" {
			return fmt.Errorf("nothing says which values files Helm release %s was installed with", release)
		}
		return e.findByContent(e.units)
	}
	units := e.unitsOfLive(deployer)
	if len(units) == 0 {
		return e.findByContent(slices.DeleteFunc(slices.Clone(e.units), func(u *unit) bool { return !u.isPlainRoot() }))
	}
	for _, u := range units {
		if u.parent != units[0].parent {
			return fmt.Errorf("both %s and %s define %s", holderOf(units[0]), holderOf(u), title(u.deployer))
		}
	}
	if err := e.findAmongSources(units); err != nil {
		return err
	}
	return e.checkDeployers(deployer)
}

// holderOf names what deploys the deployer of a unit, with its path.
func holderOf(u *unit) string {
	switch {
	case u.parent == nil:
		return "the cluster"
	case len(u.parent.layers) == 0:
		return u.parent.name()
	}
	return u.parent.name() + " (" + u.parent.layers[0].Path + ")"
}

// findAmongSources prefers a source that has the object's manifest to one that may get it from a chart or a remote base.
func (e *editor) findAmongSources(units []*unit) error {
	var direct, indirect []*unit
	for _, u := range units {
		rendered := e.current.render(u)
		_, isPartial := e.checkout.Inputs(u.dir)
		switch {
		case rendered.err != nil:
			return rendered.err
		case u.build.Plugin:
			return fmt.Errorf("a plugin generates the objects of %s", u.name())
		case len(rendered.find(e.id)) > 0:
			direct = append(direct, u)
		case isPartial || len(rendered.releases) > 0:
			indirect = append(indirect, u)
		}
	}
	if len(indirect) > 1 {
		indirect = slices.DeleteFunc(indirect, func(u *unit) bool { return !e.hasKeysIn(u) })
	}
	switch {
	case len(direct) == 1 && e.current.render(direct[0]).document(e.id) != nil:
		e.unit = direct[0]
	case len(direct) == 0 && len(indirect) == 1:
		e.unit = indirect[0]
		e.current = e.current.with(nil)
		e.current.standInUnit = e.unit
		e.current.standIn = document{"apiVersion": e.id.APIVersion, "kind": e.id.Kind, "spec": e.stored["spec"],
			"metadata": document{"name": e.id.Name, "namespace": e.id.Namespace, "labels": revision.At(e.stored, "metadata", "labels")}}
	case len(direct)+len(indirect) > 0:
		return fmt.Errorf("several sources or files of %s may define %s", units[0].name(), title(e.id))
	default:
		return e.notDeployedBy(units[0])
	}
	return e.current.render(e.unit).err
}

func (e *editor) notDeployedBy(u *unit) error {
	layer := u.layers[0]
	if layer.Path != "" && !e.isLocal(layer) {
		return fmt.Errorf("%s reads %s, which is not a remote of the checkout", u.name(), layer.Repository)
	}
	if layer.Path != "" && len(u.inputs) == 0 {
		return fmt.Errorf("%s reads %s, where the checkout has no manifest", u.name(), layer.Path)
	}
	return fmt.Errorf("the files of %s do not define %s", u.name(), title(e.id))
}

// checkDeployers returns an error if the cluster's deployers read something else than the checkout shows.
func (e *editor) checkDeployers(deployer *values.Source) error {
	for _, u := range e.unit.chain() {
		if u.live != nil && len(u.live.Patches) > 0 {
			return fmt.Errorf("%s has patches, and is not defined in the checkout", u.name())
		}
	}
	// A release that has only inline values is on the branch of the deployer above it.
	for range maxDepth {
		if deployer == nil {
			break
		}
		if i := slices.IndexFunc(deployer.Layers, e.isLocal); i >= 0 {
			return e.git.checkBranch(deployer.Layers[i])
		}
		deployer = e.liveDeployerOf(&deployer.Metadata)
	}
	return nil
}

// findByContent finds the one unit that yields the object with the cluster's values.
func (e *editor) findByContent(units []*unit) error {
	var exact, withoutNamespace []*unit
	difference := fmt.Errorf("no manifest, and no overlay that is not another's base, yields %s in namespace %s", title(e.id), e.id.Namespace)
	// ownDifference is that of a unit with the object's namespace. It is the likelier source than one without a namespace that happens to match.
	var ownDifference error
	for _, u := range units {
		if u.isVague || u.isChart || !slices.ContainsFunc(u.inputs, e.mayDefine) {
			continue
		}
		rendered := e.current.render(u)
		if rendered.err != nil { // it may be the source
			return rendered.err
		}
		for _, o := range rendered.find(e.id) {
			switch field := differingField(revision.Decode(o.json), e.stored); {
			case field != nil:
				difference = fmt.Errorf("%s of %s in %s differs from the cluster's", fieldName(field), title(e.id), u.name())
				if o.Namespace == e.id.Namespace {
					ownDifference = difference
				}
			case o.Namespace == e.id.Namespace:
				exact = append(exact, u)
			default:
				withoutNamespace = append(withoutNamespace, u)
			}
		}
	}
	if len(exact) == 0 {
		if err := cmp.Or(ownDifference, e.mayBeOuterBase(withoutNamespace)); err != nil {
			return err
		}
		exact = withoutNamespace
	}
	switch len(exact) {
	case 0:
		return difference
	case 1:
		e.unit = exact[0]
		return nil
	}
	return errors.New("both " + exact[0].name() + " and " + exact[1].name() + " yield " + title(e.id) + " with the cluster's values")
}

// mayBeOuterBase returns an error if overlays of the same Git checkout that were not read may include one of the units.
func (e *editor) mayBeOuterBase(units []*unit) error {
	if e.git.isBelowRoot && slices.ContainsFunc(units, func(u *unit) bool { return u.dir != "" }) {
		return errors.New("the folder is not the root of its Git checkout, and may be the base of overlays outside it")
	}
	return nil
}

// mayDefine reports whether a file has an object that a build could rename to the wanted one.
func (e *editor) mayDefine(name string) bool {
	if text, _ := e.current.read(name); !e.manifests[name] || !bytes.Contains(text, []byte(e.id.Kind)) {
		return false
	}
	return slices.ContainsFunc(e.current.parse(name).objects, func(o object) bool { return mayBecome(o.Object, e.id) })
}

func mayBecome(source, built change.Object) bool {
	return source.Kind == built.Kind && strings.Contains(built.Name, source.Name)
}

// differingField returns a field by which a built object shows that it is not the source of a stored one, or nil. It compares labels,
// replicas, images, resources and the names of variables. An object without pods is compared in its spec.
func differingField(built, stored document) revision.Path {
	var paths []revision.Path
	for label := range revision.MapAt(built, "metadata", "labels") {
		paths = append(paths, revision.Path{"metadata", "labels", label})
	}
	if revision.At(built, "spec", "replicas") != nil {
		paths = append(paths, revision.Path{"spec", "replicas"})
	}
	containers := slices.Concat(containerPaths(built), containerPaths(stored))
	for _, container := range containers {
		paths = append(paths, below(container, "image"))
		for _, key := range revision.Compare(revision.MapAt(valueAt(built, container), "resources"), revision.MapAt(valueAt(stored, container), "resources")) {
			paths = append(paths, below(below(container, "resources"), key.Path...))
		}
		for _, variable := range slices.Concat(revision.ListAt(valueAt(built, container), "env"), revision.ListAt(valueAt(stored, container), "env")) {
			paths = append(paths, below(container, "env", itemStep(revision.TextAt(variable, "name")), "name"))
		}
	}
	for _, key := range revision.Compare(revision.MapAt(built, "spec"), revision.MapAt(stored, "spec")) {
		if len(containers) == 0 && key.Old != nil && key.New != nil {
			paths = append(paths, below([]string{"spec"}, key.Path...))
		}
	}
	slices.SortFunc(paths, slices.Compare)
	for _, path := range paths {
		if value := valueAt(built, path); !revision.IsUnknown(value) && !isSame(value, valueAt(stored, path)) {
			return path
		}
	}
	return nil
}
