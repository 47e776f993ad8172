package diagnosis

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cgroupfiles"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// FilesDiffer returns a finding for each of the named cgroup files, of a pod or its containers, whose value does not match the pod spec.
func FilesDiffer(pod *facts.Pod, code report.Code, files ...string) []check.Finding {
	if pod.GroupsErr != nil || pod.Ended() {
		return nil
	}
	files = slices.DeleteFunc(slices.Clone(files), pod.SetByCRIO)
	var out []check.Finding
	for _, want := range withDefaults(pod.PodWants(), files) {
		out = append(out, CompareFile(pod.Node, code, pod.Subject(""), "the pod's cgroup", pod.Groups.Pod, want)...)
	}
	for _, container := range pod.Containers() {
		groups, ok := pod.GroupsOf(container.Name)
		if !ok {
			continue
		}
		for _, want := range withDefaults(pod.ContainerWants(container.Name), files) {
			if want.File == "memory.oom.group" && pod.SubgroupUnread(container.Name) {
				continue // the value may be set in a child cgroup that was not read
			}
			out = append(out, CompareFile(pod.Node, code, pod.Subject(container.Name), "container "+container.Name, groups.Binding(want.File), want)...)
		}
	}
	// Resource claims add to the pod's values by an unknown amount, so the differences prove nothing.
	if len(out) > 0 && pod.ClaimsCount() {
		pod.Gaps.AddText("status.extraNodeAllocatableResources", "not read", "whether "+check.Join(files)+" of pod "+pod.Object.Name+" differ from the spec by what its resource claims add to it", "")
		return nil
	}
	return out
}

// withDefaults returns the expected values of the files. A file that the kubelet never writes is expected to have the kernel's default.
func withDefaults(wants []cgroup.FileValues, files []string) []cgroup.FileValues {
	var out []cgroup.FileValues
	for _, file := range files {
		i := slices.IndexFunc(wants, func(fileValues cgroup.FileValues) bool { return fileValues.File == file })
		if i >= 0 {
			out = append(out, wants[i])
		} else if text, ok := cgroup.DefaultText(file); ok {
			out = append(out, cgroup.FileValues{File: file, Accept: []cgroup.Value{{Text: text, Rule: "never set"}}})
		}
	}
	return out
}

// CompareFile returns a finding if a cgroup file holds none of the accepted values. cgroupName names the cgroup in the text, such as
// "container app". A file that was not read is recorded as a gap.
func CompareFile(n *facts.Node, code report.Code, subject report.Subject, cgroupName string, g cgroup.Group, want cgroup.FileValues) []check.Finding {
	got, err := cgroupfiles.Text(g, want.File)
	if len(want.Accept) == 0 {
		return nil
	}
	if err != nil {
		n.Gaps.AddError(n.FilePath(g.File(want.File)), err, want.File+" of "+cgroupName+" is not compared with the spec", "")
		return nil
	}
	if _, ok := cgroupfiles.Match(want, got); ok {
		return nil
	}
	confidence := report.Proven
	if periodUnknown := want.File == "cpu.max" && n.ConfigErr != nil; periodUnknown || n.ConfigFile != "" {
		confidence = report.Likely // the kubelet's actual period, cpuCFSQuota and reservations may differ
	}
	f := check.NewFinding(code, confidence, subject, fmt.Sprintf("%s of %s is %q, where the kubelet and the runtime write %s.", want.File, cgroupName, got, FormatAcceptedValues(want.Accept)),
		n.FileEvidence(g.File(want.File), "", got, "matches neither the spec, nor the allocated resources, nor what the runtime reports"))
	f.Headline = fileHeadline(want.File, got, want.Accept[0].Text)
	var calculations []string
	for _, v := range want.Accept {
		if v.Arithmetic != "" {
			calculations = append(calculations, v.Arithmetic)
		}
	}
	f.Arithmetic = strings.Join(calculations, "; ")
	addFileMismatchRemedy(&f, n, g, want.File)
	return []check.Finding{f}
}

// addFileMismatchRemedy sets the remedy of a finding about an unexpected value in a cgroup file: to find out what else writes the file.
// If the kernel itself has scaled the CFS period in cpu.max, it adds that evidence and suggests a longer period instead.
func addFileMismatchRemedy(f *check.Finding, n *facts.Node, g cgroup.Group, file string) {
	f.Remedies = []check.Remedy{{
		Action:  report.ActionNext,
		Summary: "Find what else writes " + file + ": a systemd drop-in, an NRI plugin, a manual change, or a runtime that was replaced under the running container.",
		Effect:  "Restarting the container (for the pod's own cgroup: deleting the pod) makes the kubelet and the runtime rewrite it.",
	}}
	if cpuMax, err := g.CPUMax(); err == nil && file == "cpu.max" {
		if e, ok := n.ScaledPeriod(cpuMax); ok {
			f.Because = append(f.Because, e)
			f.Remedies = []check.Remedy{{
				Summary: "Set a longer cpuCFSQuotaPeriod. The kernel's timer could not keep up, and doubled the period and the quota.",
				Steps:   nodefix.SetKubelet(n.Name, "cpuCFSQuotaPeriod"),
				Effect:  "The limit in CPUs is the same; only the periods are longer.",
			}}
		}
	}
}

// FormatAcceptedValues formats the accepted values of a cgroup file as a list joined by "or", each with the rule that it comes from.
func FormatAcceptedValues(values []cgroup.Value) string {
	var parts []string
	for _, v := range values {
		if v.Rule == "" {
			parts = append(parts, fmt.Sprintf("%q", v.Text))
			continue
		}
		parts = append(parts, fmt.Sprintf("%q (%s)", v.Text, v.Rule))
	}
	if len(parts) == 1 {
		return parts[0]
	}
	return strings.Join(parts[:len(parts)-1], ", ") + " or " + parts[len(parts)-1]
}

// KubepodsDiffer returns a finding for each of the named files of the kubepods cgroup whose value is not the one that the kubelet sets.
func KubepodsDiffer(n *facts.Node, code report.Code, files ...string) []check.Finding {
	g, ok := n.Kubepods()
	if !ok || n.Object == nil || n.ConfigErr != nil {
		return nil
	}
	var out []check.Finding
	wants := n.KubepodsWants()
	if wants == nil {
		return nil
	}
	for _, want := range withDefaults(wants, files) {
		out = append(out, CompareFile(n, code, n.Subject(), "the cgroup of all pods", g, want)...)
	}
	return out
}

// fileHeadline returns a headline that compares a cgroup file's actual and expected values, in the pod spec's terms where possible.
func fileHeadline(file, got, want string) string {
	name, format := specTermsOfFile(file)
	if file == "cpu.max" && format(got) == format(want) { // the limit is the same, so the period must differ
		name = "CFS period"
		format = formatCFSPeriod
	}
	gotText := format(got)
	wantText := format(want)
	if gotText == wantText { // formatting hides the difference, so quote the raw values
		return fmt.Sprintf("%s is %q, but the kubelet sets %q", name, got, want)
	}
	return fmt.Sprintf("%s is %s, but the kubelet sets %s", name, gotText, wantText)
}

// specTermsOfFile returns the name that a user knows a cgroup file's setting by, and a function that formats the file's content.
func specTermsOfFile(file string) (name string, format func(text string) string) {
	unchanged := func(text string) string { return text }
	switch file {
	case "cpu.max":
		return "CPU limit", formatCPUMaxAsCores
	case "cpu.weight":
		return "CPU weight", unchanged
	case "memory.max":
		return "memory limit", formatMemoryFile
	case "memory.swap.max":
		return "swap limit", formatMemoryFile
	case "memory.high", "memory.low", "memory.min":
		return file, formatMemoryFile
	}
	return file, unchanged
}

// formatCPUMaxAsCores formats the content of cpu.max as a number of CPUs, or as "none" if it has no quota.
func formatCPUMaxAsCores(text string) string {
	var quota, period float64
	if n, err := fmt.Sscanf(text, "%f %f", &quota, &period); n == 2 && err == nil && period > 0 {
		return check.Cores(quota / period)
	}
	return "none"
}

// formatCFSPeriod formats the period in the content of cpu.max as a duration.
func formatCFSPeriod(text string) string {
	_, period, _ := strings.Cut(text, " ")
	usec, _ := strconv.ParseUint(period, 10, 64)
	return check.Usec(float64(usec))
}

// formatMemoryFile formats the content of a file such as memory.max as a size, or as "none" for "max". It returns "" for invalid content.
func formatMemoryFile(text string) string {
	if bytes, err := strconv.ParseUint(text, 10, 64); err == nil && bytes > 0 {
		return check.Bytes(bytes)
	}
	return map[string]string{"max": "none", "0": "0"}[text]
}
