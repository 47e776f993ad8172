package fileset

import (
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/input/safeyaml"
	"github.com/noderes/kubectl-noderes/pkg/manifest"
)

// manifestArguments hold the manifest of a resource type.
var manifestArguments = map[string]string{"kubernetes_manifest": "manifest", "kubectl_manifest": "yaml_body"}

// workloadResources create workloads or their limits without a manifest. Each is a prefix of resource types.
var workloadResources = []string{
	"helm_release", "kubernetes_deployment", "kubernetes_stateful_set", "kubernetes_daemon", "kubernetes_pod", "kubernetes_job",
	"kubernetes_cron_job", "kubernetes_replication_controller", "kubernetes_horizontal_pod_autoscaler", "kubernetes_limit_range",
	"kubernetes_resource_quota", "kubernetes_priority_class", "kubernetes_node_taint", "kubernetes_env", "kustomization_resource",
	"k8s_manifest", "argocd_application",
}

// concernsCluster reports whether a resource or a module call can create the objects that commands read.
func concernsCluster(call *block) bool {
	hasType := func(prefix string) bool { return strings.HasPrefix(call.labels[0], prefix) }
	return call.kind == "module" || manifestArguments[call.labels[0]] != "" || slices.ContainsFunc(workloadResources, hasType)
}

// addTerraform reads the Terraform files of a directory tree. A module that another one calls is read through that call.
func (r *reader) addTerraform(files []string) error {
	byDir := map[string][]string{}
	for _, file := range files {
		byDir[filepath.Dir(file)] = append(byDir[filepath.Dir(file)], file)
	}
	called := map[string]bool{}
	for _, dir := range sortedKeys(byDir) {
		if called[dir] {
			continue
		}
		r.watchdog.begin(r.shown(dir))
		r.calledModules(r.loadModule(dir), called)
		delete(called, dir) // in a cycle, the first one is the root
	}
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

// addRootModule adds the resources and modules in the given files of a directory. Its other files only define values.
func (r *reader) addRootModule(dir string, files []string) error {
	r.watchdog.begin(r.shown(dir))
	root := &instance{evaluation: &evaluation{reader: r, root: r.loadModule(dir)}, known: map[string]any{}}
	root.module = root.root
	r.loadVariableFiles(root.module)
	if err := root.addCalls(func(file string) bool { return slices.Contains(files, file) }); err != nil {
		return err
	}
	if root.isExhausted() {
		return fmt.Errorf("%s: its Terraform expressions expand to more than the limit of %d values", r.shown(dir), maxTerraformSteps)
	}
	return nil
}

// addCalls adds the resources and modules of the wanted files.
func (i *instance) addCalls(isWanted func(file string) bool) error {
	for _, file := range keep(sortedKeys(i.module.invalid), isWanted) {
		i.addInvalid(i.reader.shown(file), filepath.Base(file), fileDigest(file), i.module.invalid[file])
	}
	for _, call := range i.module.calls {
		i.steps++
		if !isWanted(call.file) || !concernsCluster(call) {
			continue
		}
		for _, use := range i.usesOf(call) {
			if err := use.add(); err != nil || i.isExhausted() {
				return err
			}
		}
	}
	return nil
}

// id is the same for the same part of a configuration in another checkout, whichever file has it.
func (i *instance) id(name string) string {
	return path.Join(i.reader.relative(i.root.dir), i.address+name)
}

func (i *instance) addInvalid(shown, name, digest string, err error) {
	i.reader.addUnread(Unread{Kind: Invalid, Name: shown, ID: i.id(name), Digest: digest, Err: fmt.Errorf("%s: %w", shown, err)})
}

// use is one instance of a resource or of a module call.
type use struct {
	scope
	call *block
	// name is its address within the module.
	name string
}

// usesOf expands count and for_each. If they are unknown, there is one use, and an entry that shows when they change.
func (i *instance) usesOf(call *block) (uses []use) {
	const maxInstances = 1000
	single := use{scope: scope{instance: i}, call: call, name: strings.Join(call.labels, ".")}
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
			uses = append(uses, use{scope: single.with("count", map[string]any{"index": float64(index)}), call: call, name: fmt.Sprintf("%s[%d]", single.name, index)})
		}
		return uses
	case isCollection && len(byKey) <= maxInstances:
		for _, key := range sortedKeys(byKey) {
			uses = append(uses, use{scope: single.with("each", map[string]any{"key": key, "value": byKey[key]}), call: call, name: fmt.Sprintf("%s[%q]", single.name, key)})
		}
		return uses
	case hasCount || hasItems:
		single.scope = single.with("count", mark("count", count)).with("each", mark("each", items))
		single.addUnknownCount(count, items)
	}
	return []use{single}
}

// itemsByKey returns the items of a map or a set whose keys are all known.
func itemsByKey(value any) (items map[string]any, isKnown bool) {
	items, isKnown = value.(map[string]any)
	if set, isSet := value.([]any); isSet {
		items = map[string]any{}
		isKnown = true
		for _, item := range set {
			items[keyText(item)] = item
		}
	}
	return items, isKnown && !slices.ContainsFunc(sortedKeys(items), func(key string) bool { return isUnknown(key) })
}

// addUnknownCount is needed only where objects are read, because the content of any other entry has both arguments.
func (u use) addUnknownCount(count, items any) {
	isLocalModule := u.call.kind == "module" && u.module.localSource(u.call) != ""
	if isLocalModule || manifestArguments[u.call.labels[0]] != "" {
		u.reader.addUnread(Unread{Kind: TerraformResource, Name: "count or for_each of " + u.place(), ID: u.id(u.name + " count"),
			Digest: digestOf(toJSON([]any{count, items})), OnlyIfChanged: true, Advice: renderAdvice(terraformCommand)})
	}
}

func (u use) place() string { return u.address + u.name + " in " + u.reader.shown(u.call.file) }

func (u use) add() error {
	if u.call.kind == "module" {
		return u.addModule()
	}
	if argument := manifestArguments[u.call.labels[0]]; argument != "" {
		return u.addManifest(argument)
	}
	content := u.blockContent(u.call)
	command := "kubectl get -o yaml, in a cluster where it is applied"
	if u.call.labels[0] == "helm_release" {
		u.describeRelease(content)
		command = helmCommand
	}
	u.addUnread(TerraformResource, content, command)
	return nil
}

func (u use) addUnread(kind UnreadKind, content map[string]any, command string) {
	u.reader.addUnread(Unread{Kind: kind, Name: u.place(), ID: u.id(u.name), Content: withVariables(toJSON(content)), Advice: renderAdvice(command)})
}

func (u use) addModule() error {
	child := u.child(u.call, u.address+u.name)
	if child != nil && len(configurationFiles(child.module.dir)) > 0 {
		return child.addCalls(func(string) bool { return true })
	}
	u.addUnread(TerraformModule, u.blockContent(u.call), terraformCommand)
	return nil
}

// describeRelease gives the content of a helm_release the keys of its values, and the files of a local chart.
func (u use) describeRelease(content map[string]any) {
	if texts, isList := content["values"].([]any); isList {
		values := slices.Clone(texts)
		for i, text := range texts {
			if document, isDecoded := decodeDocument(text); isDecoded {
				values[i] = document
			}
		}
		content["values"] = values
	}
	settings, _ := content["set"].([]any)
	if len(settings) > 0 {
		delete(content, "set")
	}
	for _, setting := range settings {
		content["set."+keyText(pick(setting, []string{"name"}))] = pick(setting, []string{"value"})
	}
	chart, _ := content["chart"].(string)
	if dir := resolve(u.root.dir, chart); isRegular(filepath.Join(dir, "Chart.yaml")) {
		content["(chart)"] = u.reader.content(u.module.dir, dir)
	}
}

// addManifest adds the object of a kubernetes_manifest or kubectl_manifest, or records it as not read if its kind is unknown.
func (u use) addManifest(argument string) error {
	value, _ := u.attribute(u.call.attributes, argument)
	document := value
	if _, isObject := value.(map[string]any); !isObject {
		document, _ = decodeDocument(value)
	}
	object, _ := plain(document).(map[string]any) // a copy, because locals share their values
	if !isWholeObject(object) {
		u.addUnreadManifest(value)
		return nil
	}
	if namespace, isSet := u.attribute(u.call.attributes, "override_namespace"); isSet && namespace != nil && namespace != "" {
		object["metadata"].(map[string]any)["namespace"] = keyText(namespace)
	}
	if argument == "manifest" {
		convertTypes(object)
	}
	data := withVariables(toJSON(object))
	objects, err := manifest.Decode(data, u.place())
	if err != nil {
		u.reader.addUnread(Unread{Kind: Invalid, Name: u.place(), ID: u.id(u.name), Digest: digestOf(data), Err: err, texts: [][]byte{data}})
		return nil
	}
	for i := range objects {
		objects[i].File = u.reader.shown(u.call.file)
	}
	return u.reader.add(objects, Object{Source: u.id(u.name), terraformLabel: u.call.labels[1]})
}

// isWholeObject reports whether the kind and the top-level keys of a manifest are known, and its metadata is an object.
func isWholeObject(object map[string]any) bool {
	_, hasMetadata := object["metadata"].(map[string]any)
	_, hasKnownKeys := itemsByKey(object)
	return hasMetadata && hasKnownKeys && object["kind"] != nil && !isUnknown(object["kind"])
}

// addUnreadManifest records a manifest that depends on too much that is unknown, or whose literal text is invalid.
func (u use) addUnreadManifest(value any) {
	if text, isText := value.(string); isText && !isUnknown(text) {
		if _, err := safeyaml.ObjectToJSON([]byte(text)); err != nil {
			u.addInvalid(u.place(), u.name, digestOf([]byte(text)), err)
			return
		}
	}
	u.addUnread(TerraformResource, u.blockContent(u.call), terraformCommand)
}
