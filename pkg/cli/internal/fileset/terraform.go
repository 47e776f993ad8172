package fileset

import (
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/input/manifest"
	"github.com/noderes/kubectl-noderes/pkg/input/safeyaml"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// manifestArguments hold the manifest of a resource type.
var manifestArguments = map[string]string{"kubernetes_manifest": "manifest", "kubectl_manifest": "yaml_body"}

// workloadResources create workloads or their limits without a manifest. Each is a prefix of resource types.
var workloadResources = []string{
	"helm_release", "kubernetes_deployment", "kubernetes_stateful_set", "kubernetes_daemon", "kubernetes_pod", "kubernetes_job",
	"kubernetes_cron_job", "kubernetes_replication_controller", "kubernetes_horizontal_pod_autoscaler", "kubernetes_limit_range",
	"kubernetes_resource_quota", "kubernetes_priority_class", "kubernetes_node_taint", "kubernetes_env", "kustomization_resource",
	"k8s_manifest", "argocd_application", eksAddon,
}

// eksAddon counts only by its eksAddonValues, which can set the replicas and resources of its pods.
const (
	eksAddon       = "aws_eks_addon"
	eksAddonValues = "configuration_values"
)

// nodeResource matches the resource types that define nodes or the version of a cluster.
var nodeResource = lazyregexp.New(`(node_?(group|pool)|(worker|machine|k8s)_pool|` +
	`_(eks|container|containerengine|kubernetes|k8s|lke|sks)_cluster)(_v[0-9])?$|` +
	`^(aws_(autoscaling_group|launch_template|launch_configuration|eks_fargate_profile)|kops_(cluster|instance_group)|rancher2_cluster(_v2)?)$`)

func definesNodes(call *block) bool { return nodeResource().MatchString(call.labels[0]) }

// concernsCluster reports whether a resource or a module call can create nodes, or the objects that commands read.
func concernsCluster(call *block) bool {
	hasType := func(prefix string) bool { return strings.HasPrefix(call.labels[0], prefix) }
	return call.kind == "module" || manifestArguments[call.labels[0]] != "" || slices.ContainsFunc(workloadResources, hasType) || definesNodes(call)
}

// addTerraform reads the Terraform files of a directory tree. It starts at the root modules, so a module that another one calls is read
// only through that call.
func (r *reader) addTerraform(files []string) error {
	byDir := map[string][]string{}
	for _, file := range files {
		byDir[filepath.Dir(file)] = append(byDir[filepath.Dir(file)], file)
	}
	called := r.findCalledModules(sortedKeys(byDir))
	for _, dir := range sortedKeys(byDir) {
		if called[dir] {
			continue
		}
		if err := r.addRootModule(dir, byDir[dir]); err != nil {
			return err
		}
	}
	return nil
}

// findCalledModules returns the directories of the local modules that the modules in dirs call, directly or not. If modules call each
// other in a cycle, the first of them is left out, so that it counts as a root module.
func (r *reader) findCalledModules(dirs []string) map[string]bool {
	called := map[string]bool{}
	for _, dir := range dirs {
		if called[dir] {
			continue
		}
		r.watchdog.begin(r.displayPath(dir))
		r.collectCalledModules(r.loadModule(dir), called)
		delete(called, dir)
	}
	return called
}

// addRootModule evaluates dir as a Terraform root module, and adds the resources and modules that the given files declare. The directory's
// other files only supply values.
func (r *reader) addRootModule(dir string, files []string) error {
	r.watchdog.begin(r.displayPath(dir))
	root := &moduleInstance{evaluation: &evaluation{reader: r, root: r.loadModule(dir)}, evaluated: map[string]any{}}
	root.module = root.root
	r.configurations++
	r.loadVariableFiles(root.module)
	if err := root.addCalls(func(file string) bool { return slices.Contains(files, file) }); err != nil {
		return err
	}
	if root.isExhausted() {
		return fmt.Errorf("%s: its Terraform expressions expand to more than the limit of %d values", r.displayPath(dir), maxTerraformSteps)
	}
	return nil
}

// addCalls adds the Terraform resources and module calls of the files that isWanted selects, and records those files that cannot be parsed.
func (i *moduleInstance) addCalls(isWanted func(file string) bool) error {
	for _, file := range filter(sortedKeys(i.module.invalid), isWanted) {
		i.addInvalid(i.reader.displayPath(file), filepath.Base(file), fileDigest(file), i.module.invalid[file])
	}
	i.addMoves()
	for _, call := range i.module.calls {
		i.steps++
		if !isWanted(call.file) || !concernsCluster(call) {
			continue
		}
		for _, expanded := range i.expandInstances(call) {
			if err := expanded.add(); err != nil || i.isExhausted() {
				return err
			}
		}
	}
	return nil
}

// id returns an identifier for a part of a Terraform configuration that is the same in every checkout, whichever file declares the part.
func (i *moduleInstance) id(name string) string {
	return path.Join(i.reader.relative(i.root.dir), i.address+name)
}

func (i *moduleInstance) addInvalid(shown, name, digest string, err error) {
	i.reader.addUnread(Unread{Kind: Invalid, Name: shown, ID: i.id(name), Digest: digest, Err: fmt.Errorf("%s: %w", shown, err)})
}

// blockInstance is one instance of a Terraform resource or module call, after count and for_each are expanded.
type blockInstance struct {
	scope
	call *block
	// name is its address within the module.
	name string
}

// expandInstances returns the instances of a resource or module call, by its count or for_each. If these are unknown or too large, it
// returns a single instance and records them so that a change is detected.
func (i *moduleInstance) expandInstances(call *block) (instances []blockInstance) {
	const maxInstances = 1000
	single := blockInstance{moduleInstance: i, call: call, name: strings.Join(call.labels, ".")}
	if call.kind == "module" {
		single.name = "module." + single.name
	}
	count, hasCount := single.attribute(call.attributes, "count")
	items, hasItems := single.attribute(call.attributes, "for_each")
	number, isNumber := count.(float64)
	byKey, isCollection := itemsByKey(items)
	switch {
	case isNumber && number <= maxInstances:
		for index := range int(number) {
			withIndex := single.with("count", map[string]any{"index": float64(index)})
			instances = append(instances, blockInstance{scope: withIndex, call: call, name: fmt.Sprintf("%s[%d]", single.name, index)})
		}
		return instances
	case isCollection && len(byKey) <= maxInstances:
		for _, key := range sortedKeys(byKey) {
			withItem := single.with("each", map[string]any{"key": key, "value": byKey[key]})
			instances = append(instances, blockInstance{scope: withItem, call: call, name: fmt.Sprintf("%s[%q]", single.name, key)})
		}
		return instances
	case hasCount || hasItems:
		single.scope = single.with("count", unknownValue("count", count)).with("each", unknownValue("each", items))
		single.addUnknownCount(count, items)
	}
	return []blockInstance{single}
}

// itemsByKey returns the items of a for_each value by key. The value is a map, or a set in which each item is its own key. isKnown is
// false for any other value, and if a key is unknown.
func itemsByKey(value any) (items map[string]any, isKnown bool) {
	items, isKnown = value.(map[string]any)
	if set, isSet := value.([]any); isSet {
		items = map[string]any{}
		isKnown = true
		for _, item := range set {
			items[textOrUnknown(item)] = item
		}
	}
	return items, isKnown && !slices.ContainsFunc(sortedKeys(items), func(key string) bool { return isUnknown(key) })
}

// addUnknownCount records an unknown count or for_each as an unread input, so that a change is detected. Only manifests and local modules
// need this, because other blocks are recorded with all their arguments.
func (i blockInstance) addUnknownCount(count, items any) {
	isLocalModule := i.call.kind == "module" && i.module.localSource(i.call) != ""
	if isLocalModule || manifestArguments[i.call.labels[0]] != "" {
		i.reader.addUnread(Unread{Kind: TerraformResource, Name: "count or for_each of " + i.place(), ID: i.id(i.name + " count"),
			Digest: digestOf(toJSON([]any{count, items})), OnlyIfChanged: true, Advice: renderAdvice(terraformCommand)})
	}
}

func (i blockInstance) place() string {
	return i.addressOf(i.name).String() + " in " + i.reader.displayPath(i.call.file)
}

// add adds a Terraform block to the result: the contents of a module, the object of a manifest resource, or an unread input for any other
// resource.
func (i blockInstance) add() error {
	if i.call.kind == "module" {
		return i.addModule()
	}
	if argument := manifestArguments[i.call.labels[0]]; argument != "" {
		return i.addManifest(argument)
	}
	const clusterCommand = "kubectl get -o yaml, in a cluster where it is applied"
	content := i.blockContent(i.call)
	switch {
	case definesNodes(i.call):
		i.addUnread(NodeGroup, content, "")
	case i.call.labels[0] == "helm_release":
		i.expandHelmRelease(content)
		i.addUnread(TerraformResource, content, renderAdvice(helmCommand))
	case i.call.labels[0] == eksAddon:
		if values := content[eksAddonValues]; values != nil {
			i.addUnread(TerraformResource, map[string]any{eksAddonValues: values}, renderAdvice(clusterCommand))
		}
	default:
		i.addUnread(TerraformResource, content, renderAdvice(clusterCommand))
	}
	return nil
}

func (i blockInstance) addUnread(kind UnreadKind, content map[string]any, advice string) {
	i.reader.addUnread(Unread{Kind: kind, Name: i.place(), ID: i.id(i.name), Content: withVariables(toJSON(content)), Advice: advice,
		Address: i.addressOf(i.name)})
}

// addModule adds the resources of a local Terraform module, or records a remote or empty module as unread.
func (i blockInstance) addModule() error {
	child := i.child(i.call, i.address+i.name)
	if child != nil && len(configurationFiles(child.module.dir)) > 0 {
		return child.addCalls(func(string) bool { return true })
	}
	i.addUnread(TerraformModule, i.blockContent(i.call), renderAdvice(terraformCommand))
	return nil
}

// expandHelmRelease rewrites the arguments of a helm_release in content, so that they can be compared key by key. It decodes the values,
// flattens the set blocks, and adds the files of a local chart.
func (b blockInstance) expandHelmRelease(content map[string]any) {
	if texts, isList := content["values"].([]any); isList {
		values := slices.Clone(texts)
		for i, text := range texts {
			if document, isDecoded := decodeDocument(text); isDecoded {
				values[i] = document
			}
		}
		content["values"] = values
	}
	if settings, isList := content["set"].([]any); isList {
		byName := map[string]any{}
		for _, setting := range settings {
			byName[textOrUnknown(valueAt(setting, []string{"name"}))] = valueAt(setting, []string{"value"})
		}
		content["set"] = byName
	}
	chart, _ := content["chart"].(string)
	if dir := resolve(b.root.dir, chart); isRegular(filepath.Join(dir, "Chart.yaml")) {
		content["(chart)"] = b.reader.content(b.module.dir, dir)
	}
}

// addManifest adds the object of a kubernetes_manifest or kubectl_manifest resource. argument names the attribute that holds it, as an HCL
// object or as YAML text. A manifest that is invalid, or whose kind or top-level keys are unknown, is recorded as unread.
func (b blockInstance) addManifest(argument string) error {
	value, _ := b.attribute(b.call.attributes, argument)
	document := value
	if _, isObject := value.(map[string]any); !isObject {
		document, _ = decodeDocument(value)
	}
	object, _ := toUntyped(document).(map[string]any) // a copy, because locals share their values
	if !isWholeObject(object) {
		b.addUnreadManifest(value)
		return nil
	}
	if namespace, isSet := b.attribute(b.call.attributes, "override_namespace"); isSet && namespace != nil && namespace != "" {
		object["metadata"].(map[string]any)["namespace"] = textOrUnknown(namespace)
	}
	if argument == "manifest" { // only kubernetes_manifest converts values to the types of the schema
		convertTypes(object)
	}
	data := withVariables(toJSON(object))
	objects, err := manifest.Decode(data, b.place())
	if err != nil {
		b.reader.addUnread(Unread{Kind: Invalid, Name: b.place(), ID: b.id(b.name), Digest: digestOf(data), Err: err, texts: [][]byte{data}})
		return nil
	}
	for i := range objects {
		objects[i].File = b.reader.displayPath(b.call.file)
	}
	return b.reader.addObjects(objects, Object{Source: b.id(b.name), Resource: b.resource(value), terraformLabel: b.call.labels[1]})
}

// isWholeObject reports whether the kind and the top-level keys of a manifest are known, and its metadata is an object.
func isWholeObject(object map[string]any) bool {
	_, hasMetadata := object["metadata"].(map[string]any)
	_, hasKnownKeys := itemsByKey(object)
	return hasMetadata && hasKnownKeys && object["kind"] != nil && !isUnknown(object["kind"])
}

// addUnreadManifest records a Terraform manifest as invalid if its literal text cannot be parsed, and otherwise as unread because too much
// of it is unknown.
func (i blockInstance) addUnreadManifest(value any) {
	if text, isText := value.(string); isText && !isUnknown(text) {
		if _, err := safeyaml.ObjectToJSON([]byte(text)); err != nil {
			i.addInvalid(i.place(), i.name, digestOf([]byte(text)), err)
			return
		}
	}
	i.addUnread(TerraformResource, i.blockContent(i.call), renderAdvice(terraformCommand))
}
