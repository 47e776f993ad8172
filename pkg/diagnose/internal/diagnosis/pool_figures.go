package diagnosis

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file words what the figures in Karpenter's message show.

// shortage names the resources that no instance type has, and what sets them.
func (c *poolCause) shortage() {
	shortage := c.obstacle.Shortage
	names := c.obstacle.ResourceNames()
	needed := amountsText(shortage.Needed, c.obstacle.Resources)
	c.Reason = "NoInstanceType"
	c.Key = names
	switch shortage.Kind {
	case supply.OfDevicePlugin:
		c.Headline = check.Truncate("has no instance type with "+names, maxPoolRow)
		c.addCause("the pod requests %s, which Karpenter does not expect on a new node", needed)
		c.advise("declare the resource", "If software on the node adds %s, declare it in spec.capacity of a NodeOverlay (feature gate NodeOverlay). Otherwise, remove the request.", names)
	case supply.OfNodeClassDisk:
		c.Headline = "launches nodes with too little " + names
		c.addCause("the pod and the DaemonSets need %s, and Karpenter counts %s on a new node", needed, shortage.Largest.StorageEphemeral())
		c.enlargeDisk(shortage.Unseen.StorageEphemeral().Sign() > 0)
	case supply.OfInstanceType:
		c.Headline = "allows no instance type with enough " + names
		if shortage.Largest == nil {
			c.Key = ""
			c.addCause("the pod and the DaemonSets need %s together", needed)
		} else {
			c.addCause("the pod and the DaemonSets need %s, and the pool's largest node has %s", needed, amountsText(shortage.Largest, c.obstacle.Resources))
		}
		c.advise("allow larger instances", "Request less %s, or allow larger instance types in %s of %s.", names, supply.RequirementsField, c.title())
	}
}

func amountsText(list corev1.ResourceList, names []corev1.ResourceName) string {
	var amounts []string
	for _, name := range names {
		amounts = append(amounts, fmt.Sprintf("%s: %s", name, new(list[name])))
	}
	return check.Join(amounts)
}

// diskFields has the field of each kind of node class that sets the size of the disk.
var diskFields = map[string]string{"EC2NodeClass": "blockDeviceMappings", "AKSNodeClass": "osDiskSizeGB", "NodeClass": "ephemeralStorage.size"}

// enlargeDisk sets the fix for a disk that is too small. nodesHaveMore says that the pool's Nodes hold the pod, but not their NodeClaims.
func (c *poolCause) enlargeDisk(nodesHaveMore bool) {
	class := c.pool.Spec.Template.Spec.NodeClassRef
	place := "node class " + class.Name
	if field := diskFields[class.Kind]; field != "" {
		place = fmt.Sprintf("spec.%s of %s %s", field, class.Kind, class.Name)
	}
	c.ShortFix = "enlarge the disk"
	c.Remedy = check.Remedy{Summary: "Request less ephemeral-storage, or enlarge the disk in " + place + "."}
	if nodesHaveMore {
		c.Figures = append(c.Figures, report.FigureNote.Row("the pool's Nodes have "+c.obstacle.Shortage.Unseen.StorageEphemeral().String()+", but Karpenter counts only the disk that the node class declares"))
	}
	if nodesHaveMore && class.Kind == "EC2NodeClass" {
		c.ShortFix = "declare the local disks"
		c.Remedy.Summary = fmt.Sprintf("To have Karpenter count local disks as ephemeral-storage, set spec.instanceStorePolicy: RAID0 in EC2NodeClass %s, and remove their setup from the user data.", class.Name)
	}
	c.Remedy.Warn(report.CautionRestart, "A change of the node class's disk drifts its nodes, so Karpenter replaces them.")
}

// narrowed names what the pod requires beyond the pool, for an error that no instance type or offering has that.
func (c *poolCause) narrowed() {
	all := c.obstacle.Narrowed
	lacksSubnet := func(narrowed supply.Narrowed) bool {
		return narrowed.Requirement.Key == corev1.LabelTopologyZone && !narrowed.HasNode
	}
	var labels, needs []string
	for _, narrowed := range all {
		labels = append(labels, narrowed.String())
		needs = append(needs, fmt.Sprintf("%s needs %s", narrowed.By, narrowed))
	}
	c.Key = check.Join(labels)
	c.addCause("the pod's %s, and no allowed instance type is offered with that", check.Join(needs))
	i := slices.IndexFunc(all, lacksSubnet)
	if i < 0 {
		c.advise("allow more instance types", "Allow %s instance types that are offered with %s, or relax the pod's %s.", c.title(), c.Key, all[0].By)
		return
	}
	zones := check.Join(all[i].Requirement.Values)
	class := c.pool.Spec.Template.Spec.NodeClassRef
	c.advise("add a subnet in the zone", "Give node class %s a subnet in %s. If it has one, allow %s instance types that are offered there.", class.Name, zones, c.title())
	if class.Kind != "" && class.Name != "" {
		c.Remedy.Steps = describeNodeClass(class)
	}
	if all[i].By == supply.BySpread {
		c.Alternatives = check.Alternatives(fmt.Sprintf("To spread over the other zones only, exclude %s in the requirements of %s.", zones, c.title()))
	}
}
