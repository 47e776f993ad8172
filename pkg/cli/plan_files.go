package cli

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/noderes/kubectl-noderes/pkg/cli/internal/fileset"
	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/input/manifest"
	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// changeOptions are the flags that only plan -f has.
type changeOptions struct {
	bases, accept []string
}

func (o *changeOptions) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&o.bases, "base", nil,
		"The input of --filename or --kustomize at the base revision: a directory or a rendered file. Only what differs from it is checked, deletions included. Can be repeated")
	cmd.Flags().StringSliceVar(&o.accept, "accept", nil,
		"Consequences of the files that do not count for --fail-on: "+strings.Join(consequenceNames(), ", ")+", or a finding's code. For a drain: an outcome. For an upgrade, also OUTCOME@NAMESPACE/NAME")
	mustRegisterCompletion(cmd, "accept", cobra.FixedCompletions(consequenceNames(), cobra.ShellCompDirectiveNoFileComp))
}

func consequenceNames() (names []string) {
	for _, kind := range report.ConsequenceKinds() {
		names = append(names, string(kind))
	}
	return names
}

// validate checks the flags against the files of -f and the bundle of --from.
func (o *changeOptions) validate(files, from []string) error {
	if len(files) == 0 && len(o.bases)+len(o.accept) > 0 {
		return errors.New("--base and --accept need --filename or --kustomize; --accept also applies to --drain and --drain-each")
	}
	if slices.Contains(o.bases, "") {
		return errors.New("--base needs a path")
	}
	if slices.Contains(o.bases, "-") && (slices.Contains(from, "-") || slices.Contains(files, "-")) {
		return errors.New("only one of --base, --filename and --from can read standard input: save the others to files")
	}
	for _, name := range o.accept {
		if _, isCode := report.Lookup(report.Code(name)); !isCode && !slices.Contains(consequenceNames(), name) {
			return fmt.Errorf("--accept %.80q is none of %s, and no finding's code", name, strings.Join(consequenceNames(), ", "))
		}
	}
	return nil
}

// readRevisions reads the files of -f as the head revision, and those of --base as the base revision. With --base, an empty directory
// is a valid head that deletes everything. Without --base, any invalid file is an error.
func (o *planOptions) readRevisions() (*revision.Request, error) {
	head, err := fileset.Read(fileset.Options{Names: o.manifests.files, In: o.In, Recursive: o.manifests.recursive, Synced: true})
	if deletesAll := errors.Is(err, manifest.ErrEmpty) && len(o.change.bases) > 0 && isOneDirectory(o.manifests.files); deletesAll {
		head = &fileset.Files{}
	} else if err != nil {
		return nil, err
	}
	request := &revision.Request{Head: toRevisionTree(head), Namespace: o.namespaceFlag, Accept: o.change.accept}
	if o.from == "" {
		request.DefaultNamespace, err = o.cluster.namespace(o.namespaceFlag)
		if err != nil {
			return nil, err
		}
	}
	if len(o.change.bases) == 0 {
		request.Notes = inputNotes(head)
		return request, head.Err()
	}
	base, err := fileset.Read(fileset.Options{Names: o.change.bases, In: o.In, Recursive: o.manifests.recursive, Synced: true, Head: head})
	if err != nil {
		return nil, fmt.Errorf("--base: %w", err)
	}
	request.Base = new(toRevisionTree(base))
	request.MissingBases = base.Missing
	return request, nil
}

// isOneDirectory reports whether names is a single directory. An empty directory means that all manifests were deleted, whereas an empty
// file may come from a renderer that failed.
func isOneDirectory(names []string) bool {
	if len(names) != 1 {
		return false
	}
	info, err := os.Stat(names[0])
	return err == nil && info.IsDir()
}

// toRevisionTree converts the objects and unread inputs of a file set to a revision tree.
func toRevisionTree(files *fileset.Files) (tree revision.Tree) {
	for _, object := range files.Objects {
		tree.Manifests = append(tree.Manifests, revision.Manifest{Object: object.Object, Overlay: object.Overlay, Source: object.Source, Advice: object.Advice,
			Resource: object.Resource, Synced: object.Synced})
	}
	for _, input := range files.Unread {
		tree.Unread = append(tree.Unread, revision.Unread{
			Name: input.Name, ID: input.ID, Digest: input.Digest, Advice: input.Advice, Content: input.Content, OnlyIfChanged: input.OnlyIfChanged, Err: input.Err,
			Address: input.Address, DefinesNodes: input.Kind == fileset.NodeGroup})
	}
	tree.Moves = files.Moves
	return tree
}

// inputNotes returns notes about input that was unread or skipped, for a report without --base.
func inputNotes(head *fileset.Files) (notes []string) {
	var unread, unreferenced []string
	for _, input := range head.Unread {
		if input.OnlyIfChanged {
			unread = append(unread, input.Name)
		}
	}
	if len(unread) > 0 {
		notes = append(notes, "Not read: "+firstAndCount(unread)+". Pass --base to see whether that changes.")
	}
	for _, skipped := range head.Skipped {
		if skipped.Unreferenced {
			unreferenced = append(unreferenced, skipped.Path)
		}
	}
	if len(unreferenced) > 0 {
		notes = append(notes, "Left out, because no kustomization uses it: "+firstAndCount(unreferenced)+".")
	}
	return notes
}

// requestComparedKinds adds to the collect request the kinds of cluster objects that the manifests must be compared with.
func requestComparedKinds(want *collect.Request, request *revision.Request) {
	trees := []revision.Tree{request.Head}
	if request.Base != nil {
		trees = append(trees, *request.Base)
	}
	want.Compared = []string{}
	for _, tree := range trees {
		for i := range tree.Manifests {
			object := &tree.Manifests[i]
			want.PriorityClasses = want.PriorityClasses || bytes.Contains(object.JSON, []byte(`"priorityClassName"`))
			if slices.Contains(want.Compared, object.Kind) {
				continue
			}
			role := object.Role()
			want.NodeClasses = want.NodeClasses || role == revision.NodeClass
			// A simulated kind always needs the cluster's objects. Other kinds need them only if there is no base to compare with.
			if role == revision.Simulated || (role != revision.Ignored && request.Base == nil) {
				want.Compared = append(want.Compared, object.Kind)
			}
		}
	}
}
