package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"sigs.k8s.io/karpenter/kwok/apis/v1alpha1"
	kwok "sigs.k8s.io/karpenter/kwok/cloudprovider"
	kwokoptions "sigs.k8s.io/karpenter/kwok/options"
	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/karpenter/pkg/cloudprovider"
	"sigs.k8s.io/karpenter/pkg/scheduling"
)

// Annotations of a KWOKNodeClass that make its launches fail.
const (
	// soldOutAnnotation lists the instance types for which the cloud has no capacity, separated by commas.
	soldOutAnnotation = "test.noderes.dev/sold-out"
	// deniedAnnotation is the error with which the cloud rejects every launch.
	deniedAnnotation = "test.noderes.dev/denied"
)

// newProvider returns kwok's own provider, unless a test brings its instance types.
func newProvider(ctx context.Context, api client.Client) (cloudprovider.CloudProvider, error) {
	instanceTypes, err := kwok.ConstructInstanceTypes(ctx)
	if err != nil {
		return nil, err
	}
	if kwokoptions.FromContext(ctx).InstanceTypesFilePath == "" {
		return kwok.NewCloudProvider(ctx, api, instanceTypes), nil
	}
	capacities := map[string]corev1.ResourceList{}
	for _, instanceType := range instanceTypes {
		capacities[instanceType.Name] = instanceType.Capacity
		addEC2Labels(instanceType)
	}
	nodes := &sizingClient{Client: api, capacities: capacities}
	return &fallibleCloud{CloudProvider: kwok.NewCloudProvider(ctx, nodes, instanceTypes), api: nodes}, nil
}

// addEC2Labels lets a NodePool select a type such as m7i.xlarge as it would on AWS.
func addEC2Labels(instanceType *cloudprovider.InstanceType) {
	family, _, _ := strings.Cut(instanceType.Name, ".")
	for name, value := range map[string]string{"category": family[:1], "family": family, "cpu": instanceType.Capacity.Cpu().String()} {
		key := "karpenter.k8s.aws/instance-" + name
		v1.WellKnownLabels.Insert(key)
		instanceType.Requirements.Add(scheduling.NewRequirement(key, corev1.NodeSelectorOpIn, value))
	}
}

// sizingClient gives each new node the capacity of its instance type. kwok reports the requests of the NodeClaim instead, with which a
// NodePool would reach its limits too late.
type sizingClient struct {
	client.Client
	capacities map[string]corev1.ResourceList
}

func (c *sizingClient) capacityOf(object client.Object) corev1.ResourceList {
	return c.capacities[object.GetLabels()[corev1.LabelInstanceTypeStable]].DeepCopy()
}

func (c *sizingClient) Create(ctx context.Context, object client.Object, options ...client.CreateOption) error {
	if node, ok := object.(*corev1.Node); ok {
		node.Status.Capacity = c.capacityOf(node)
	}
	return c.Client.Create(ctx, object, options...)
}

// fallibleCloud fails the launches that a node class is annotated to fail.
type fallibleCloud struct {
	cloudprovider.CloudProvider
	api *sizingClient
	// exhausted has the node classes of which a launch found no capacity, by UID. Like a real provider, this one offers a sold-out
	// instance type until then.
	exhausted sync.Map
}

func (c *fallibleCloud) nodeClass(ctx context.Context, ref *v1.NodeClassReference) (*v1alpha1.KWOKNodeClass, error) {
	class := &v1alpha1.KWOKNodeClass{}
	err := c.api.Get(ctx, types.NamespacedName{Name: ref.Name}, class)
	return class, client.IgnoreNotFound(err)
}

func isSoldOut(class *v1alpha1.KWOKNodeClass, instanceType string) bool {
	return slices.Contains(strings.Split(class.Annotations[soldOutAnnotation], ","), instanceType)
}

func (c *fallibleCloud) GetInstanceTypes(ctx context.Context, pool *v1.NodePool) ([]*cloudprovider.InstanceType, error) {
	all, err := c.CloudProvider.GetInstanceTypes(ctx, pool)
	if err != nil || pool == nil {
		return all, err
	}
	class, err := c.nodeClass(ctx, pool.Spec.Template.Spec.NodeClassRef)
	if _, hasFailed := c.exhausted.Load(class.UID); err != nil || !hasFailed {
		return all, err
	}
	offered := slices.Clone(all)
	for i, instanceType := range all {
		if isSoldOut(class, instanceType.Name) {
			offered[i] = instanceType.DeepCopy()
			for _, offering := range offered[i].Offerings {
				offering.Available = false
			}
		}
	}
	return offered, nil
}

func (c *fallibleCloud) Create(ctx context.Context, claim *v1.NodeClaim) (*v1.NodeClaim, error) {
	class, err := c.nodeClass(ctx, claim.Spec.NodeClassRef)
	if err != nil {
		return nil, err
	}
	if message := class.Annotations[deniedAnnotation]; message != "" {
		return nil, cloudprovider.NewCreateError(errors.New(message), "Unauthorized", message)
	}
	request := claim.DeepCopy()
	for i := range request.Spec.Requirements {
		requirement := &request.Spec.Requirements[i]
		if requirement.Key != corev1.LabelInstanceTypeStable {
			continue
		}
		requirement.Values = slices.DeleteFunc(requirement.Values, func(name string) bool { return isSoldOut(class, name) })
		if len(requirement.Values) == 0 {
			c.exhausted.Store(class.UID, true)
			return nil, cloudprovider.NewInsufficientCapacityError(errors.New("all requested instance types were unavailable during launch"))
		}
	}
	launched, err := c.CloudProvider.Create(ctx, request)
	if err != nil {
		return nil, fmt.Errorf("creating instance, %w", err)
	}
	launched.Status.Capacity = c.api.capacityOf(launched)
	return launched, nil
}
