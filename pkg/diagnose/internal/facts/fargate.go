package facts

// OnFargate reports whether EKS Fargate runs the pod. Fargate sizes a new machine for each pod by its requests, which must equal its
// limits, so the current node says nothing about the next pod (Amazon EKS User Guide, Fargate Pod configuration).
func (p *Pod) OnFargate() bool {
	onFargateNode := p.Node.Object != nil && p.Node.Object.Labels["eks.amazonaws.com/compute-type"] == "fargate"
	return onFargateNode || p.Object.Spec.SchedulerName == "fargate-scheduler" || p.Object.Labels["eks.amazonaws.com/fargate-profile"] != ""
}
