package conformance

import (
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
)

// parallelJob returns the subject's Job, which runs all replicas at once.
func (c *cluster) parallelJob() *batchv1.Job {
	template := c.subject.deploymentObject()
	wanted := int32(len(c.replicas()))
	ready := int32(len(slices.DeleteFunc(c.replicas(), func(a *app) bool { return !a.isRunning() })))
	return &batchv1.Job{
		APIVersion: "batch/v1", Kind: job, ObjectMeta: template.ObjectMeta,
		Spec:   batchv1.JobSpec{Parallelism: &wanted, Completions: &wanted, Selector: template.Spec.Selector, Template: template.Spec.Template},
		Status: batchv1.JobStatus{Active: ready, Ready: &ready, Failed: wanted - ready},
	}
}

// replaceJob deletes the subject's Job, whose template is immutable, and creates one with another spec.
func (c *cluster) replaceJob(spec corev1.PodSpec) {
	for _, replica := range c.replicas() {
		c.terminate(replica)
		replica.spec = spec
	}
}
