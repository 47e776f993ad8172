package lifecycle

import (
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Words in the name of an image or a volume are not the error.
func TestNamesAreNotErrors(t *testing.T) {
	for _, name := range []string{"web", "authentication", "denied", "schema1", "short-name", "kms", "faulted", "ratelimit", "403"} {
		ref := name + ".example.com/" + name + ":" + name
		for _, c := range []struct {
			edit   func(*bundletest.Bundle)
			reason report.Reason
			key    string
		}{
			{pending(image(ref), waiting("ErrImagePull", `failed to resolve reference "`+ref+`": `+ref+": not found")), imageNotFound, ref},
			{pending(image(ref), waiting("ErrImagePull", `Head "https://`+name+".example.com/v2/"+name+"/manifests/"+name+`": dial tcp 192.0.2.1:443: connect: connection refused`)), "RegistryUnreachable", name + ".example.com"},
			{pending(waiting("ContainerCreating", ""), age(time.Hour), event("FailedMount", "", `MountVolume.SetUp failed for volume "`+name+`" : something new`)), "FailedMount", ""},
		} {
			b := bundletest.OOMPod(t)
			bundletest.InOrder(c.edit, age(time.Hour))(b)
			if found := findings(b, false); len(found) != 1 || found[0].Reason != c.reason || found[0].Key != c.key {
				t.Errorf("%s: want %s, got %+v", name, c.reason, found)
			}
		}
	}
}

// The kubelet sums up all volumes after it has said what is wrong with one.
func TestTheCauseOfAVolumeNotTheSum(t *testing.T) {
	b := bundletest.OOMPod(t)
	pending(waiting("ContainerCreating", ""), age(5*60*1e9),
		event("FailedMount", "", `MountVolume.SetUp failed for volume "data" : hostPath type check failed: /data is not a directory`),
		event("FailedMount", "", "Unable to attach or mount volumes: unmounted volumes=[data], unattached volumes=[data]: timed out waiting for the condition"))(b)
	found := findings(b, false)
	if len(found) != 1 || found[0].Headline != "the node has no directory /data" {
		t.Errorf("%+v", found)
	}
}

// An error of the runtime is not blamed on the pod network.
func TestSandboxWithoutARuntime(t *testing.T) {
	b := bundletest.OOMPod(t)
	pending(waiting("ContainerCreating", ""), age(5*60*1e9), event("FailedCreatePodSandBox", "", "Failed to create pod sandbox: rpc error: code = Unknown desc = cannot start"))(b)
	found := findings(b, false)
	if len(found) != 1 || len(found[0].Remedies) != 1 || found[0].Remedies[0].Command != "ssh smt2 sudo journalctl -u kubelet -n 50 --no-pager" {
		t.Errorf("%+v", found)
	}
}
