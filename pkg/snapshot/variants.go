package snapshot

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/inputs"
)

// Variant is one of several differing manifests with the same name, such as those of two environments, or a manifest beside the
// objects of a cluster.
type Variant struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
	// File is the file or kustomization that has it. It is empty if no other workload of the input has its name.
	File string `json:"file"`
	// Snapshot has only this manifest, and the objects that configure it.
	Snapshot *Snapshot `json:"-"`
}

// Variants returns the manifests that the snapshot's own lists do not stand for. Those have only one object of each name.
func (s *Snapshot) Variants() ([]Variant, error) {
	type result struct {
		variants []Variant
		err      error
	}
	read := s.Derived(inputs.VariantsFile, func() result {
		variants, err := s.readVariants()
		return result{variants, err}
	})
	return read.variants, read.err
}

// hasPodVariant reports whether a pod of that name was given as a manifest.
func (s *Snapshot) hasPodVariant(namespace, name string) bool {
	type cacheKey struct{}
	names := s.Derived(cacheKey{}, func() map[objectName]bool {
		names := map[objectName]bool{}
		variants, _ := s.Variants() // a scan reports the error
		for _, variant := range variants {
			names[objectName{variant.Kind, variant.Namespace, variant.Name}] = true
		}
		return names
	})
	return names[objectName{"Pod", namespace, name}]
}

func (s *Snapshot) readVariants() (variants []Variant, err error) {
	index, err := s.read(inputs.VariantsFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case bytes.Count(index, []byte(",")) > maxListCommas:
		err = ErrTooManyEntries
	case err == nil:
		err = json.Unmarshal(index, &variants)
	}
	for i := 0; err == nil && i < len(variants); i++ {
		variants[i].Snapshot, err = s.openVariant(variantFolder(i))
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", inputs.VariantsFile, harmless(err))
	}
	return variants, nil
}

func variantFolder(index int) string { return inputs.VariantsFolder + "/" + strconv.Itoa(index) }

func (s *Snapshot) openVariant(folder string) (*Snapshot, error) {
	names, err := s.listBelow(folder)
	if err != nil {
		return nil, err
	}
	builder := NewBuilder()
	for _, name := range names {
		data, err := s.read(name)
		if err := cmp.Or(err, builder.Add(strings.TrimPrefix(name, folder+"/"), data)); err != nil {
			return nil, err
		}
	}
	builder.Gap(Gap{Path: ".", Reason: ReasonNotCollected, Detail: "the input has only manifests"})
	return builder.Build(s.manifest)
}
