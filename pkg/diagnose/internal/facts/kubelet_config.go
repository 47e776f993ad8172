package facts

import (
	"encoding/json"
	"io/fs"
	"path"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/alloc/kubeletconfig"
	"github.com/noderes/kubectl-noderes/pkg/manifest"
)

// configFiles are the files that kubelets are given with --config, and the folders that they add with
// --config-dir: of kubeadm, kOps, EKS, GKE, AKS, Bottlerocket, OpenShift, Kubespray, Talos, k0s, k3s and RKE2.
// A path without an ending is one of a folder's files.
var configFiles = []string{
	KubeletDir + "/config.yaml",
	KubeletDir + "/kubelet.conf",
	"etc/kubernetes/kubelet/config.json",
	"etc/kubernetes/kubelet/kubelet-config.json",
	"etc/kubernetes/kubelet/config",
	"home/kubernetes/kubelet-config.yaml",
	"etc/default/kubeletconfig.json",
	"etc/kubernetes/kubelet-config.yaml",
	"etc/kubernetes/kubelet.yaml",
	"etc/kubernetes/kubelet.conf", // of kubeadm a kubeconfig
	"var/lib/k0s/kubelet-config.yaml",
	"var/lib/rancher/k3s/agent/etc/kubelet.conf.d",
	"var/lib/rancher/rke2/agent/etc/kubelet.conf.d",
}

// KubeletConfig is the kubelet's configuration in JSON: what it serves, else its file on the node, which is named
// then. Flags of the kubelet can set something else than the file, and it may have been changed since.
func (n *Node) KubeletConfig() (data []byte, file string, err error) {
	if data, err = n.Files.File("configz.json"); err == nil {
		return data, "", nil
	}
	for _, file := range configFiles {
		config := map[string]any{}
		if !n.addConfigFile(config, file) {
			n.addConfigFolder(config, file)
		} else if strings.HasSuffix(file, ".json") {
			n.addConfigFolder(config, file+".d")
		}
		if len(config) == 0 {
			continue
		}
		if text, errText := json.Marshal(config); errText == nil {
			return text, file, nil
		}
	}
	return nil, "", err
}

// addConfigFile lays a file's settings over others.
func (n *Node) addConfigFile(config map[string]any, file string) bool {
	data, err := fs.ReadFile(n.FS, file)
	if err != nil {
		return false
	}
	var one map[string]any
	if data, err = manifest.Text(data); err != nil || yaml.Unmarshal(data, &one) != nil || one["kind"] != "KubeletConfiguration" {
		return false
	}
	layOver(config, one)
	return true
}

// addConfigFolder lays the files of a folder over others, in the order of their names (kubelet, mergeKubeletConfigurations).
func (n *Node) addConfigFolder(config map[string]any, folder string) {
	entries, err := fs.ReadDir(n.FS, folder)
	if err != nil {
		return
	}
	for _, e := range entries {
		if path.Ext(e.Name()) == ".conf" {
			n.addConfigFile(config, folder+"/"+e.Name())
		}
	}
}

// layOver is a JSON merge patch.
func layOver(config, over map[string]any) {
	for key, value := range over {
		inner, isMap := value.(map[string]any)
		below, wasMap := config[key].(map[string]any)
		switch {
		case value == nil:
			delete(config, key)
		case isMap && wasMap:
			layOver(below, inner)
		default:
			config[key] = value
		}
	}
}

func (n *Node) readConfig() {
	if n.Name == "" {
		n.ConfigErr = ErrNoNode
		return
	}
	data, file, err := n.KubeletConfig()
	if err == nil {
		n.Config, err = kubeletconfig.Decode(data)
	}
	n.ConfigErr, n.ConfigFile = err, file
	switch _, errServed := n.Files.File("configz.json"); {
	case err != nil:
		n.Gaps.AddError("nodes/"+n.Name+"/configz.json", err, "the kubelet's configuration: policies, reservations, CFS period", KubeletFix(err, "/configz"))
		n.Config, _ = kubeletconfig.Decode([]byte("{}"))
	case file != "":
		n.Gaps.AddError("nodes/"+n.Name+"/configz.json", errServed, "whether the kubelet runs with what /"+file+" says; command-line flags take precedence", KubeletFix(errServed, "/configz"))
	}
}

// ConfigSource is where the kubelet's configuration was read.
func (n *Node) ConfigSource() string {
	if n.ConfigFile != "" {
		return "node:/" + n.ConfigFile
	}
	return "kubelet:/configz"
}
