package scaledown

import (
	"encoding/json"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// ec2NodeClass has the fields that select an image.
type ec2NodeClass struct {
	Metadata metav1.ObjectMeta `json:"metadata"`
	Spec     struct {
		Terms []imageTerm `json:"amiSelectorTerms"`
	} `json:"spec"`
	Status struct {
		AMIs []struct {
			Name string `json:"name"`
		} `json:"amis"`
	} `json:"status"`
}

type imageTerm struct {
	Alias string `json:"alias"`
	ID    string `json:"id"`
}

// imageRelease is the version of an alias in the name of an Amazon Linux or Bottlerocket image.
var imageRelease = lazyregexp.New(`-(v\d{8}|v\d+\.\d+\.\d+)(?:-[0-9a-f]+)?$`)

// pinnedAlias returns the class's AMI alias with @latest replaced by the release that it resolves to, such as "al2023@v20240807".
// It returns "" if the class has no @latest alias, or the release is not known.
func (c ec2NodeClass) pinnedAlias() string {
	if len(c.Spec.Terms) != 1 {
		return ""
	}
	family, latest := strings.CutSuffix(c.Spec.Terms[0].Alias, "@latest")
	// Every resolved image must name the same release.
	release := ""
	for _, image := range c.Status.AMIs {
		m := imageRelease().FindStringSubmatch(image.Name)
		if m == nil || (release != "" && m[1] != release) {
			return ""
		}
		release = m[1]
	}
	if !latest || release == "" || !slices.Contains([]string{"al2", "al2023", "bottlerocket"}, family) {
		return ""
	}
	return family + "@" + release
}

// isPinned reports whether each AMI selector term is an id, or an alias with a fixed release, such as "al2023@v20240807".
func (c ec2NodeClass) isPinned() bool {
	floats := func(term imageTerm) bool { return term.ID == "" && !strings.Contains(term.Alias, "@v") }
	return len(c.Spec.Terms) > 0 && !slices.ContainsFunc(c.Spec.Terms, floats)
}

// PinImage returns the fix that pins a NodePool's node image, or nil if the drift reason is not the image or the image is already pinned.
// The fix is a patch if the EC2NodeClass shows which release to pin, and advice without a command otherwise.
func PinImage(c *Cluster, pool *karpenter.NodePool, reason string) []check.Remedy {
	if !isImageDrift(reason) {
		return nil
	}
	ref := pool.Spec.Template.Spec.NodeClassRef
	advice := []check.Remedy{{Summary: "Pin the image version in the node class, if its provider allows that.", Short: "pin the image"}}
	if ref.Kind != "EC2NodeClass" {
		return advice
	}
	classes := readEC2NodeClasses(c)
	i := slices.IndexFunc(classes, func(class ec2NodeClass) bool { return class.Metadata.Name == ref.Name })
	if i >= 0 && classes[i].isPinned() {
		return nil
	}
	if i < 0 || classes[i].pinnedAlias() == "" {
		advice[0].Summary = "Pin the image version in spec.amiSelectorTerms of EC2NodeClass " + check.Truncate(ref.Name, 80) + ", so that a new release drifts no node."
		return advice
	}
	const path = "/spec/amiSelectorTerms/0/alias"
	class := classes[i]
	alias := classes[i].pinnedAlias()
	return []check.Remedy{{
		Summary: "Pin the image to " + alias + ", which @latest selects now.", Short: "pin the image",
		Steps: change.JSONPatch(change.Object{APIVersion: "karpenter.k8s.aws/v1", Kind: ref.Kind, Name: ref.Name},
			change.Op{Op: "test", Path: path, Value: class.Spec.Terms[0].Alias}, change.Op{Op: "replace", Path: path, Value: alias}),
		Effect: "new releases no longer drift nodes; those that have drifted are still replaced",
		Cautions: facts.ManagerOf(&class.Metadata, nil).Warning("EC2NodeClass "+ref.Name).
			Warn(report.CautionSideEffect, "Every NodePool of this class gets security updates only when you change the alias."),
	}}
}

// readEC2NodeClasses returns the snapshot's EC2NodeClasses, and records a gap if they could not be read.
func readEC2NodeClasses(c *Cluster) []ec2NodeClass {
	const resource = "ec2nodeclasses.karpenter.k8s.aws"
	classes, err := DecodeCustomList(c.Snap, resource, func(data []byte) ([]ec2NodeClass, error) {
		var list struct{ Items []ec2NodeClass }
		err := json.Unmarshal(data, &list)
		return list.Items, err
	})
	if err != nil {
		c.Gaps.AddError("cluster/"+resource+".json", err, "the command that pins the image", "list "+resource)
	}
	return classes
}

func isImageDrift(reason string) bool {
	return strings.Contains(reason, "Image") || reason == "AMIDrift"
}
