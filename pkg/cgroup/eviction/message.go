package eviction

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// Kind is why the kubelet evicts a pod.
type Kind int

// Kinds of eviction. Unknown is a text that is none of the kubelet's.
const (
	Unknown Kind = iota
	// NodeLow: the node is short of Resource.
	NodeLow
	// NodeCondition: the pod was refused at admission because the node had
	// Conditions.
	NodeCondition
	// EmptyDirLimit: Volume holds more than its sizeLimit, Limit.
	EmptyDirLimit
	// PodStorageLimit: the pod's local storage exceeds its containers' limits,
	// together Limit.
	PodStorageLimit
	// ContainerStorageLimit: Container's local storage exceeds its own Limit.
	ContainerStorageLimit
)

// Message is what an eviction's text says; quantities are as written.
type Message struct {
	Kind Kind

	Resource string // memory, ephemeral-storage, inodes or pids
	// Threshold and Available are "" in texts that lack them.
	Threshold, Available string
	// Consumers are the pod, where it has pod-level resources, and the containers
	// that used more than they asked for.
	Consumers []Consumer

	Conditions string // "MemoryPressure DiskPressure"

	Volume, Container, Limit string
}

// Consumer is "Container app was using 500Mi, request is 100Mi".
type Consumer struct {
	Pod            bool // else a container
	Name           string
	Usage, Request string
}

const (
	quantity = `[+-]?[0-9]+(?:\.[0-9]+)?(?:[KMGTPE]i|[eE][+-]?[0-9]+|[numkMGTPE])?`
	// lastQuantity has two groups, of which one matches. At the end of a text, only 0 or a binary unit shows that it was not cut off.
	lastQuantity = `(?:(` + quantity + `)(?:[.,;]?\s|[.,;]$)|(0|[0-9]+(?:\.[0-9]+)?[KMGTPE]i)$)`
)

var (
	// People shorten these messages when they quote them, so only the words around the figures have to match.
	lowPattern       = lazyregexp.New(`^The node was low on resource: (?:([A-Za-z][A-Za-z0-9./-]*)\.|(memory|ephemeral-storage|inodes|pids)\b)`)
	thresholdPattern = lazyregexp.New(`(?i:Threshold(?: quantity)?):?\s+(` + quantity + `)[,;]?\s+(?i:available):?\s+` + lastQuantity)
	consumerPattern  = lazyregexp.New(`(Container|Pod) ([a-z0-9][a-z0-9.-]*) was using (` + quantity + `),?\s+(?:request is|which exceeds its request of) ` + lastQuantity)
	conditionPattern = lazyregexp.New(`^(?:Pod (?:was rejected: )?)?The node (?:had condition|was low on resource): \[([A-Za-z ]+)\]`)
	emptyDirPattern  = lazyregexp.New(`^Usage of EmptyDir volume "([^"]+)" exceeds the limit "([^"]+)"\.`)
	podPattern       = lazyregexp.New(`(?i)^pod ephemeral local storage usage exceeds the total limit of containers ([0-9A-Za-z+-]+(?:\.[0-9A-Za-z+-]+)?)\.?(?: |$)`)
	// Kubelets 1.8 to 1.10 name neither volume nor container, and print a quantity as its parts.
	formerEmptyDir   = lazyregexp.New(`^emptyDir usage exceeds the limit "([^"]+)"`)
	formerContainer  = lazyregexp.New(`^container's ephemeral local storage usage exceeds the limit "([^"]+)"`)
	formerPod        = lazyregexp.New(`^pod ephemeral local storage usage exceeds the total limit of containers \{\{([0-9]{1,18}) 0\}`)
	containerPattern = lazyregexp.New(`^Container ([a-z0-9][a-z0-9.-]*) exceeded its local ephemeral storage limit "([^"]+)"\.`)
)

// formerResources are what kubelets up to 1.8 called a resource by its disk.
var formerResources = map[string]string{"nodefs": "ephemeral-storage", "imagefs": "ephemeral-storage", "nodefsInodes": "inodes", "imagefsInodes": "inodes"}

// firstMessage is that of 1.3, which evicted for memory alone.
const firstMessage = "The node was low on compute resources."

// formerEmptyDirStatus is what kubelets 1.8 to 1.10 write into the status of a pod whose volume outgrew its limit.
const formerEmptyDirStatus = "The node was low on resource: EmptyDir."

// maxConsumers bounds what is kept of one message.
const maxConsumers = 64

// ParseMessage reads the text of an event Evicted or of the status of an evicted
// pod (kubelet 1.34 to 1.38, with older wordings).
func ParseMessage(text string) Message {
	text = text[:min(len(text), 1<<16)]
	if strings.HasPrefix(text, formerEmptyDirStatus) {
		return Message{Kind: EmptyDirLimit}
	}
	for _, former := range []struct {
		pattern *regexp.Regexp
		kind    Kind
	}{{formerEmptyDir(), EmptyDirLimit}, {formerContainer(), ContainerStorageLimit}, {formerPod(), PodStorageLimit}} {
		if m := former.pattern.FindStringSubmatch(text); m != nil {
			return Message{Kind: former.kind, Limit: m[1]}
		}
	}
	if m := lowPattern().FindStringSubmatch(text); m != nil {
		out := Message{Kind: NodeLow, Resource: cmp.Or(formerResources[m[1]], m[1], m[2])}
		if t := thresholdPattern().FindStringSubmatch(text); t != nil {
			out.Threshold, out.Available = t[1], t[2]+t[3]
		}
		for _, c := range consumerPattern().FindAllStringSubmatch(text, maxConsumers) {
			out.Consumers = append(out.Consumers, Consumer{Pod: c[1] == "Pod", Name: c[2], Usage: c[3], Request: c[4] + c[5]})
		}
		return out
	}
	if strings.HasPrefix(text, "Pod "+firstMessage) { // a refusal has this word before it
		return Message{Kind: NodeCondition, Conditions: "MemoryPressure"}
	}
	if strings.HasPrefix(text, firstMessage) {
		return Message{Kind: NodeLow, Resource: "memory"}
	}
	if m := conditionPattern().FindStringSubmatch(text); m != nil {
		return Message{Kind: NodeCondition, Conditions: strings.Join(strings.Fields(m[1]), " ")}
	}
	if m := emptyDirPattern().FindStringSubmatch(text); m != nil {
		return Message{Kind: EmptyDirLimit, Volume: m[1], Limit: m[2]}
	}
	if m := podPattern().FindStringSubmatch(text); m != nil {
		return Message{Kind: PodStorageLimit, Limit: m[1]}
	}
	if m := containerPattern().FindStringSubmatch(text); m != nil {
		return Message{Kind: ContainerStorageLimit, Container: m[1], Limit: m[2]}
	}
	return Message{}
}

// Signals are the eviction signals that a shortage of the resource can come
// from, as they are configured.
func Signals(resource string) []string {
	switch resource {
	case "memory":
		return []string{"memory.available"}
	case "ephemeral-storage":
		return []string{"nodefs.available", "imagefs.available", "containerfs.available"}
	case "inodes":
		return []string{"nodefs.inodesFree", "imagefs.inodesFree", "containerfs.inodesFree"}
	case "pids":
		return []string{"pid.available"}
	}
	return nil
}

// Annotations of an event Evicted. One for a shortage of the node carries
// StarvedResource unless the kubelet had no statistics of the pod.
const (
	StarvedResource          = "starved_resource"
	OffendingContainers      = "offending_containers"
	OffendingContainersUsage = "offending_containers_usage"
)
