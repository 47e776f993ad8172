package drain

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(volumeZone, report.VolumeZone) }

// volumeZone reports a pod that cannot move because its volume is zonal: nodes in other zones would fit it, and those in its zone do not.
// It skips the nodes of an autoscaler, whose own simulation reports this.
func volumeZone(n *Node) []check.Finding {
	if !n.NotKarpenters() || n.Considered() != nil {
		return nil
	}
	answer := n.Elsewhere()
	for _, pod := range answer.Stuck() {
		for _, r := range pod.Reasons {
			if r.Check == placement.VolumeZone {
				return []check.Finding{n.volumeZoneFinding(answer, pod, r)}
			}
		}
	}
	return nil
}

// volumeZoneFinding returns the finding for a pod that its volume confines to a zone in which no other node fits it.
func (n *Node) volumeZoneFinding(answer *placement.Answer, pod placement.Pod, r placement.Reason) check.Finding {
	elsewhere := pod.Failed[placement.VolumeZone] // the number of nodes outside the volume's zone
	inZone := answer.Targets - elsewhere
	inZoneText := otherNodesInZoneText(inZone)
	f := check.NewFinding(report.VolumeZone, report.Proven, n.Subject(),
		fmt.Sprintf("Volume %s of pod %s can be attached in %s only: %s elsewhere would fit the pod without it, and %s, so node %s cannot be deleted without a replacement in that zone.",
			r.Volume, scaledown.PodName(pod.Pod), check.JoinFirstFew(r.Zones), check.Plural(elsewhere, "node"), inZoneText, n.State.Name()),
		report.Evidence{Source: "api:persistentvolumes/" + r.Volume, Field: "spec.nodeAffinity", Value: check.JoinFirstFew(r.Zones), Means: "where the volume is"},
		report.Evidence{Source: "api:persistentvolumeclaims/" + r.Claim, Field: "spec.volumeName", Value: r.Volume, Means: "the claim is bound to it"},
		scaledown.PodFieldEvidence(pod.Pod, "spec.volumes[].persistentVolumeClaim", r.Claim, "the pod uses it"))
	f.Headline = fmt.Sprintf("a volume confines pod %s to %s, where no other node fits", scaledown.PodName(pod.Pod), check.JoinFirstFew(r.Zones))
	reasonsText := scaledown.ReasonsText(pod.Reasons)
	for _, other := range pod.Reasons {
		if other.Check == placement.Resources {
			because, _ := scaledown.NoFitEvidence(placement.Pod{Pod: pod.Pod, Reasons: []placement.Reason{other}})
			f.Because = append(f.Because, because...)
		}
	}
	f.Arithmetic = reasonsText
	f.Key = r.Volume
	f.Remedies = []check.Remedy{{Summary: fmt.Sprintf("Free capacity on a node in %s.", check.JoinFirstFew(r.Zones)),
		Cautions: report.Warn(report.CautionPrecondition, "Moving to another zone needs a new volume and a copy of the data.")}, check.Instead("Add a node in the volume's zone.")}
	for _, other := range pod.Reasons {
		if other.Check == placement.Resources && other.Enough {
			f.Remedies[0].Effect = fmt.Sprintf("node %s fits the pod once it has %s of %s free; now it has %s", other.Example.Name(), scaledown.FormatMilli(other.Resource, other.Need), other.Resource, scaledown.FormatMilli(other.Resource, other.Free))
		}
	}
	return f
}

// otherNodesInZoneText returns a clause that says why none of the count other nodes in a volume's zone can take its pod.
func otherNodesInZoneText(count int) string {
	switch count {
	case 0:
		return "there is no other node"
	case 1:
		return fmt.Sprintf("the other %s fails another scheduling check", check.Plural(count, "node"))
	}
	return fmt.Sprintf("the other %d nodes fail another scheduling check", count)
}
