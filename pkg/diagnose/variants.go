package diagnose

import (
	"cmp"
	"encoding/json"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/inputs"
)

// variantsOf returns the differing manifests that have the subject's name. If there is only one, that is the snapshot, without a file.
func variantsOf(s *snapshot.Snapshot, subject report.Subject) []snapshot.Variant {
	type cacheKey struct{}
	byName := s.Derived(cacheKey{}, func() map[report.Subject][]snapshot.Variant {
		index := map[report.Subject][]snapshot.Variant{}
		variants, _ := s.Variants() // a scan reports the error
		for _, variant := range variants {
			name := report.Subject{Kind: variant.Kind, Namespace: variant.Namespace, Name: variant.Name}
			index[name] = append(index[name], variant)
		}
		return index
	})
	if variants := byName[subject]; len(variants) > 0 {
		return variants
	}
	return []snapshot.Variant{{Snapshot: s}}
}

// manifestPod is a pod or template that exists only as a manifest.
type manifestPod struct {
	*corev1.Pod
	snap *snapshot.Snapshot
	// file is set if another manifest has the same name.
	file       string
	isTemplate bool
}

// manifestPods returns every pod and template of the input's manifests, and an error for each that could not be decoded.
func manifestPods(s *snapshot.Snapshot) ([]manifestPod, []error) {
	found, errs := listedManifestPods(s, "")
	found = slices.DeleteFunc(found, func(pod manifestPod) bool { return variantsOf(s, manifestSubject(pod.Pod))[0].Snapshot != s })
	variants, err := s.Variants()
	if err != nil {
		errs = append(errs, err)
	}
	for _, variant := range variants {
		pods, variantErrs := listedManifestPods(variant.Snapshot, variant.File)
		found = append(found, pods...)
		errs = append(errs, variantErrs...)
	}
	return found, errs
}

func listedManifestPods(s *snapshot.Snapshot, file string) (found []manifestPod, errs []error) {
	templates, errs := s.Templates()
	for i := range templates {
		found = append(found, manifestPod{Pod: &templates[i], snap: s, file: file, isTemplate: true})
	}
	pods, _ := s.Pods()
	for i := range pods {
		if s.IsManifest(&pods[i]) {
			found = append(found, manifestPod{Pod: &pods[i], snap: s, file: file})
		}
	}
	return found, errs
}

// barePodReports returns a report for each manifest with the name of a pod, most severe first.
func barePodReports(s *snapshot.Snapshot, pod *corev1.Pod, o Options) (reports []report.Report) {
	for _, variant := range variantsOf(s, manifestSubject(pod)) {
		if pods, _ := variant.Snapshot.Pods(); variant.Snapshot != s && len(pods) == 1 {
			pod = &pods[0]
		}
		reports = append(reports, manifestReport(s, manifestPod{Pod: pod, snap: variant.Snapshot, file: variant.File}, o))
	}
	slices.SortStableFunc(reports, mostSevereFirst)
	return reports
}

// nodePoolReports returns a report for each NodePool with a name, most severe first.
func nodePoolReports(s *snapshot.Snapshot, name string, o Options) (reports []report.Report, err error) {
	for _, variant := range variantsOf(s, report.Subject{Kind: "NodePool", Name: name}) {
		if variant.Snapshot != s {
			o.Shrink.Budgets.Sources = nil // they are by name
			o.Removal = ReadRemoval(variant.Snapshot, o)
		}
		r, err := nodePoolReport(variant.Snapshot, name, o)
		if err != nil {
			return nil, err
		}
		reports = append(reports, withFile(r, variant.File))
	}
	slices.SortStableFunc(reports, mostSevereFirst)
	return reports, nil
}

func mostSevereFirst(left, right report.Report) int {
	return cmp.Compare(weigh(left)[0], weigh(right)[0])
}

// withFile says which of several manifests of one name a report is about.
func withFile(r report.Report, file string) report.Report {
	if file == "" {
		return r
	}
	r.Metadata.File = file
	for i := range r.Findings {
		r.Findings[i].Subject.File = file
	}
	return r
}

// UnreadFiles returns the files of a snapshot's input that may hold a workload, and were not read.
func UnreadFiles(s *snapshot.Snapshot) (files []report.UnreadFile) {
	if data, err := s.File(inputs.UnreadFile); err == nil && json.Unmarshal(data, &files) != nil {
		return []report.UnreadFile{{File: inputs.UnreadFile, Reason: "it is damaged"}}
	}
	return files
}
