package cli

import (
	"errors"
	"fmt"
	"io"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
)

// templates returns the pods of the files. namespace, unless it is empty, replaces theirs.
func (o *manifestOptions) templates(streams genericiooptions.IOStreams, format, namespace string) ([]diagnose.Template, error) {
	if len(o.files) == 0 {
		return nil, nil
	}
	files, err := o.read(streams.In, false)
	if err == nil {
		err = files.ErrConcerning("containers")
	}
	if err != nil {
		return nil, err
	}
	o.besidePods = map[string][]byte{}
	for _, skipped := range files.Skipped {
		o.besidePods[skipped.Path] = []byte(skipped.Settings)
	}
	for _, input := range unrenderedInputs(files) {
		o.unread = append(o.unread, input.Name)
	}
	for _, object := range files.Objects {
		if !diagnose.HoldsPod(object.Kind) {
			o.besidePods[object.File] = fmt.Appendf(o.besidePods[object.File], "---\n%s\n", object.JSON)
		}
		if diagnose.HoldsPod(object.Kind) && object.DependsOnExpression("spec") {
			return nil, object.Wrap(errors.New(object.UnknownAdvice()))
		}
	}
	objects := files.Manifests()
	found, err := diagnose.Templates(objects)
	err = withRenderHint(err, files)
	if err == nil {
		noteUnrendered(streams.ErrOut, files.UnreadObjects(), "pods")
	}
	if err == nil && format == formatText {
		noteSkipped(streams.ErrOut, files, diagnose.HoldsPod)
	}
	for _, t := range found {
		noteUnknownFields(streams.ErrOut, t.File, t.Ignored)
		if namespace != "" {
			t.Namespace = namespace
		}
	}
	return found, err
}

// printUnread counts the inputs that were not read, below a screen.
func (o *manifestOptions) printUnread(w io.Writer, format string) {
	if len(o.unread) > 0 && (format == formatText || format == formatWide) {
		printMessage(w, formatCount(len(o.unread), "file")+" not read: "+firstAndCount(o.unread))
	}
}

// args are the flags that name the same files.
func (o *manifestOptions) args() (args []string) {
	for _, file := range o.files {
		args = append(args, "-f", file)
	}
	if o.recursive {
		args = append(args, "-R")
	}
	return args
}
