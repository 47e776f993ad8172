// Package nodeclass compares what plan -f says drifts with the hashes of Karpenter and of its providers for AWS and Azure.
package nodeclass

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	azureapis "github.com/Azure/karpenter-provider-azure/pkg/apis"
	azure "github.com/Azure/karpenter-provider-azure/pkg/apis/v1beta1"
	awsapis "github.com/aws/karpenter-provider-aws/pkg/apis"
	aws "github.com/aws/karpenter-provider-aws/pkg/apis/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	karpenter "sigs.k8s.io/karpenter/pkg/apis/v1"
)

var (
	plugin = flag.String("plugin", "../../bin/kubectl-noderes", "the binary to judge")
	seed   = flag.Uint64("seed", 1, "of the edits")
	edits  = flag.Int("edits", 500, "for each kind")
)

type object = map[string]any

// kind has the values that each field can take, as JSON; "" leaves the field out. Some are other spellings of one value.
type kind struct {
	name, apiVersion, resource, fixed string
	values                            map[string][]string
	hash                              func(stored []byte) string
}

func decode[T any](data []byte) *T {
	out := new(T)
	if err := json.Unmarshal(data, out); err != nil {
		panic(fmt.Errorf("%w: %s", err, data))
	}
	return out
}

func encode(value any) []byte {
	data, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return data
}

var ec2 = kind{name: "EC2NodeClass", apiVersion: "karpenter.k8s.aws/v1", resource: "ec2nodeclasses.karpenter.k8s.aws",
	fixed: `{"amiSelectorTerms":[{"alias":"al2023@v20261104"}],"subnetSelectorTerms":[{"id":"subnet-1"}],"securityGroupSelectorTerms":[{"id":"sg-1"}]}`,
	hash:  func(stored []byte) string { return decode[aws.EC2NodeClass](stored).Hash(nil) },
	values: map[string][]string{
		"userData":                 {``, `null`, `""`, `"a"`, `"a\n"`, `"export PASSWORD=one"`, `"export PASSWORD=two"`},
		"tags":                     {``, `{}`, `{"a":"1"}`, `{"a":"2"}`, `{"a":"1","b":""}`, `{"a":"token=one"}`, `{"a":"token=two"}`},
		"role":                     {``, `""`, `"a"`, `"b"`},
		"instanceProfile":          {``, `"a"`, `"b"`},
		"amiFamily":                {``, `"AL2023"`, `"Custom"`},
		"ipPrefixCount":            {``, `0`, `2`},
		"detailedMonitoring":       {``, `null`, `false`, `true`},
		"associatePublicIPAddress": {``, `false`, `true`},
		"instanceStorePolicy":      {``, `"RAID0"`},
		"context":                  {``, `""`, `"a"`},
		"placementGroupSelector":   {``, `{"name":"a"}`, `{"id":"pg-1"}`},
		"cpuOptions":               {``, `{}`, `{"nestedVirtualization":"enabled"}`},
		"enclaveOptions":           {``, `{"enabled":false}`, `{"enabled":true}`},
		"connectionTracking":       {``, `{"udpTimeout":30}`, `{"udpTimeout":60}`},
		"networkInterfaces": {``, `[{"networkCardIndex":0,"deviceIndex":0,"interfaceType":"interface"},{"networkCardIndex":1,"deviceIndex":0,"interfaceType":"efa-only"}]`,
			`[{"networkCardIndex":1,"deviceIndex":0,"interfaceType":"efa-only"},{"networkCardIndex":0,"deviceIndex":0,"interfaceType":"interface"}]`},
		"metadataOptions": {``, `{}`, `{"httpTokens":"required"}`, `{"httpPutResponseHopLimit":1,"httpEndpoint":"enabled"}`, `{"httpPutResponseHopLimit":2}`, `{"httpProtocolIPv6":"enabled"}`},
		"kubelet": {``, `{}`, `{"maxPods":0}`, `{"maxPods":58}`, `{"maxPods":"vcpus * 8"}`, `{"clusterDNS":[]}`, `{"clusterDNS":["a","b"]}`, `{"clusterDNS":["b","a"]}`, `{"cpuCFSQuota":false}`,
			`{"evictionSoftGracePeriod":{"memory.available":"1m"}}`, `{"evictionSoftGracePeriod":{"memory.available":"60s"}}`,
			`{"kubeReserved":{"memory":"1Gi"}}`, `{"kubeReserved":{"memory":"1024Mi"}}`},
		"blockDeviceMappings": {``, `[]`, `[{"deviceName":"a","ebs":{"volumeSize":"1Ti"}}]`, `[{"deviceName":"a","ebs":{"volumeSize":"1024Gi"}}]`,
			`[{"deviceName":"a","ebs":{"volumeSize":"1Ti"},"rootVolume":false}]`, `[{"deviceName":"a","ebs":{"volumeSize":"1Ti"},"rootVolume":true}]`,
			`[{"deviceName":"a","ebs":{"volumeSize":"1Ti","encrypted":false}}]`, `[{"deviceName":"a"},{"deviceName":"b"}]`, `[{"deviceName":"b"},{"deviceName":"a"}]`},
	}}

var aks = kind{name: "AKSNodeClass", apiVersion: "karpenter.azure.com/v1beta1", resource: "aksnodeclasses.karpenter.azure.com", fixed: `{}`,
	hash: func(stored []byte) string { return decode[azure.AKSNodeClass](stored).Hash() },
	values: map[string][]string{
		"vnetSubnetID": {``, `"a"`, `"b"`}, "osDiskSizeGB": {``, `128`, `256`}, "imageFamily": {``, `"Ubuntu"`, `"Ubuntu2204"`, `"AzureLinux"`},
		"fipsMode": {``, `"Disabled"`, `"FIPS"`}, "tags": {``, `{}`, `{"a":"1"}`}, "maxPods": {``, `30`, `110`},
		"security": {``, `{}`, `{"encryptionAtHost":false}`}, "gpu": {``, `{}`, `{"mode":"Driver"}`, `{"mode":"None"}`},
		"artifactStreaming": {``, `{"enabled":false}`, `{"enabled":true}`}, "linuxOSConfig": {``, `{"sysctls":{}}`, `{"sysctls":{"vmSwappiness":0}}`},
		"localDNS": {``, `{"mode":"Required","vnetDNSOverrides":[{"zone":".","cacheDuration":"1h","serveStaleDuration":"1h"}]}`,
			`{"mode":"Required","vnetDNSOverrides":[{"zone":".","cacheDuration":"3600s","serveStaleDuration":"60m"}]}`, `{"mode":"Disabled"}`},
		"kubelet": {``, `{}`, `{"cpuManagerPolicy":"none","cpuCFSQuota":true}`, `{"cpuCFSQuotaPeriod":"0.1s"}`, `{"cpuCFSQuota":false}`, `{"containerLogMaxFiles":5}`,
			`{"allowedUnsafeSysctls":["a","b"]}`, `{"allowedUnsafeSysctls":["b","a"]}`},
	}}

var nodePool = kind{name: "NodePool", apiVersion: "karpenter.sh/v1",
	fixed: `{"template":{"metadata":{},"spec":{"requirements":[],"nodeClassRef":{"group":"example.com","kind":"NodeClass","name":"a"}}}}`,
	hash:  func(stored []byte) string { return decode[karpenter.NodePool](stored).Hash() },
	values: map[string][]string{
		"weight": {``, `10`}, "limits": {``, `{"cpu":"100"}`},
		"template.metadata.labels":             {``, `{}`, `{"a":"1"}`, `{"a":""}`},
		"template.metadata.annotations":        {``, `{}`, `{"a":"1"}`, `{"a":"2"}`},
		"template.spec.expireAfter":            {``, `"720h"`, `"720h0m0s"`, `"Never"`, `"1h"`},
		"template.spec.terminationGracePeriod": {``, `"0s"`, `"1h"`, `"60m"`},
		"template.spec.nodeClassRef.name":      {`"a"`, `"b"`},
		"template.spec.requirements":           {`[]`, `[{"key":"karpenter.sh/nodepool","operator":"Exists"}]`},
		"template.spec.startupTaints":          {``, `[]`, `[{"key":"a","effect":"NoSchedule"}]`, `[{"key":"a","value":"","effect":"NoSchedule"}]`},
		"template.spec.taints": {``, `null`, `[]`, `[{"key":"a","effect":"NoSchedule"},{"key":"b","effect":"NoExecute"}]`,
			`[{"key":"b","effect":"NoExecute"},{"key":"a","effect":"NoSchedule"}]`, `[{"key":"a","value":"1","effect":"NoSchedule"}]`},
	}}

// manifest is the object with the chosen value of each field.
func (k kind) manifest(name string, chosen map[string]string) object {
	spec := *decode[object]([]byte(k.fixed))
	for path, value := range chosen {
		parent := spec
		keys := strings.Split(path, ".")
		for _, key := range keys[:len(keys)-1] {
			parent = parent[key].(object)
		}
		if value != "" {
			parent[keys[len(keys)-1]] = *decode[any]([]byte(value))
		}
	}
	return object{"apiVersion": k.apiVersion, "kind": k.name, "metadata": object{"name": name}, "spec": spec}
}

// stored is a manifest with the defaults of the real CRD.
func (k kind) stored(manifest object) object {
	out := *decode[object](encode(manifest))
	for _, crd := range slices.Concat(awsapis.CRDs, azureapis.CRDs) {
		for _, version := range crd.Spec.Versions {
			if crd.Spec.Names.Kind == k.name && crd.Spec.Group+"/"+version.Name == k.apiVersion {
				setDefaults(out, version.Schema.OpenAPIV3Schema)
				return out
			}
		}
	}
	panic("no CRD for " + k.name)
}

func setDefaults(value any, schema *apiextensionsv1.JSONSchemaProps) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			setDefaults(item, schema.Items.Schema)
		}
	case object:
		maps.DeleteFunc(value, func(_ string, field any) bool { return field == nil })
		for name, property := range schema.Properties {
			if value[name] == nil && property.Default != nil {
				value[name] = *decode[any](property.Default.Raw)
			}
			setDefaults(value[name], &property)
		}
	}
}

// cluster has the lists of a bundle.
type cluster map[string][]any

// addNode adds a node of the NodePool of that name.
func (c cluster) addNode(name string) {
	metadata := object{"name": name, "labels": object{"karpenter.sh/nodepool": name, "karpenter.sh/registered": "true", "karpenter.sh/initialized": "true"}}
	c["nodes"] = append(c["nodes"], object{"apiVersion": "v1", "kind": "Node", "metadata": metadata, "spec": object{"providerID": name}})
	c["nodeclaims.karpenter.sh"] = append(c["nodeclaims.karpenter.sh"], object{"apiVersion": "karpenter.sh/v1", "kind": "NodeClaim", "metadata": metadata, "status": object{"providerID": name}})
}

// drifted asks the plugin which NodePools the manifests drift.
func (c cluster) drifted(t *testing.T, manifests []any) map[string]bool {
	t.Helper()
	dir := t.TempDir()
	files := map[string]any{"bundle/bundle.json": object{"formatVersion": 1, "capturedAt": "2026-12-14T10:00:00Z"}, "change.json": object{"kind": "List", "items": manifests}}
	for resource, items := range c {
		files["bundle/cluster/"+resource+".json"] = object{"apiVersion": "v1", "kind": "List", "items": items}
	}
	if err := os.MkdirAll(filepath.Join(dir, "bundle/cluster"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), encode(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	command := exec.Command(*plugin, "plan", "-f", filepath.Join(dir, "change.json"), "--from", filepath.Join(dir, "bundle"), "-o", "json")
	command.Stderr = os.Stderr
	out, err := command.Output()
	if err != nil {
		t.Fatal(err)
	}
	applied := decode[struct {
		Plan struct {
			Applied struct {
				Drift               []struct{ NodePool string }
				MayDrift, Unchecked []any
			}
		}
	}](out).Plan.Applied
	if len(applied.MayDrift)+len(applied.Unchecked) > 0 {
		t.Errorf("two specs decide every edit, but: %v %v", applied.MayDrift, applied.Unchecked)
	}
	pools := map[string]bool{}
	for _, d := range applied.Drift {
		pools[d.NodePool] = true
	}
	return pools
}

func TestDriftAgreesWithTheHash(t *testing.T) {
	for _, k := range []kind{ec2, aks, nodePool} {
		t.Run(k.name, func(t *testing.T) {
			r := rand.New(rand.NewPCG(*seed, 0))
			fields := slices.Sorted(maps.Keys(k.values))
			c := cluster{"pods": {}, "poddisruptionbudgets": {}, "daemonsets": {}}
			manifests := []any{}
			truths := map[string]bool{}
			described := map[string]string{}
			for i := range *edits {
				name := fmt.Sprint("n", i)
				before := map[string]string{}
				for _, field := range fields {
					before[field] = k.values[field][r.IntN(len(k.values[field]))]
				}
				after := maps.Clone(before)
				field := fields[r.IntN(len(fields))]
				for after[field] == before[field] {
					after[field] = k.values[field][r.IntN(len(k.values[field]))]
				}
				old := k.stored(k.manifest(name, before))
				edited := k.manifest(name, after)
				truths[name] = k.hash(encode(old)) != k.hash(encode(k.stored(edited)))
				described[name] = fmt.Sprintf("%s from %s to %s", field, before[field], after[field])
				pool := old
				if k.resource != "" {
					old["metadata"].(object)["annotations"] = object{aws.AnnotationEC2NodeClassHashVersion: aws.EC2NodeClassHashVersion}
					c[k.resource] = append(c[k.resource], old)
					pool = nodePool.stored(nodePool.manifest(name, map[string]string{"template.spec.nodeClassRef": fmt.Sprintf(`{"kind":%q,"name":%q}`, k.name, name)}))
				}
				c["nodepools.karpenter.sh"] = append(c["nodepools.karpenter.sh"], pool)
				manifests = append(manifests, edited)
				c.addNode(name)
			}
			drifted := c.drifted(t, manifests)
			for name, truth := range truths {
				if drifted[name] != truth {
					t.Errorf("%s: the hash changes: %v, the plugin says it drifts: %v", described[name], truth, drifted[name])
				}
			}
			t.Logf("%d of %d edits drift", len(drifted), *edits)
		})
	}
}
