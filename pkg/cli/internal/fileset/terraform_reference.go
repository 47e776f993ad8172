package fileset

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// moduleInstance is one use of a module.
type moduleInstance struct {
	*evaluation
	module *module
	// address is the prefix of its resources' addresses, such as "module.pools.".
	address string
	// block calls it in the scope caller. Both are unset for the root module.
	block  *block
	caller scope
	// evaluated caches the values of the references that were evaluated.
	evaluated map[string]any
}

// child returns the instance of a local module that a block calls. It returns nil for a remote module, and for a cycle.
func (s scope) child(call *block, address string) *moduleInstance {
	dir := s.module.localSource(call)
	if dir == "" {
		return nil
	}
	for above := s.moduleInstance; above != nil; above = above.caller.moduleInstance {
		if above.module.dir == dir {
			return nil
		}
	}
	const stepsPerInstance = 100
	s.steps += stepsPerInstance
	return &moduleInstance{evaluation: s.evaluation, module: s.reader.loadModule(dir), address: address + ".", block: call, caller: s, evaluated: map[string]any{}}
}

// reference returns the value of a reference such as local.limits.cpu, given as its keys. The first key is looked up among the names of
// the scope, such as each and count, and then in the module. It returns nil once the evaluation has exceeded its step limit.
func (s scope) reference(keys []string) any {
	var value any
	if named, isNamed := s.names[keys[0]]; isNamed {
		value = valueAt(named, keys[1:])
	} else {
		length := min(definitionLength(keys[0]), len(keys))
		value = valueAt(s.definition(keys[:length]), keys[length:])
	}
	s.countSteps(value)
	if s.isExhausted() {
		return nil
	}
	return value
}

// definitionLength returns how many leading keys of a Terraform reference name its definition, such as 2 for var.NAME.
func definitionLength(root string) int {
	if slices.Contains([]string{"var", "local", "path", "terraform"}, root) {
		return 2
	}
	return 3 // data.TYPE.NAME, module.NAME.OUTPUT or TYPE.NAME.ATTRIBUTE
}

// definition returns the value of the variable, local, output or attribute that keys name, and caches it. An undefined or cyclic reference
// is an unknown value.
func (i *moduleInstance) definition(keys []string) any {
	name := strings.Join(keys, ".")
	if value, isKnown := i.evaluated[name]; isKnown {
		return value
	}
	i.evaluated[name] = unknownValue(name, name) // for a cycle, and for what the files do not define
	if len(keys) == definitionLength(keys[0]) {
		if value, isDefined := i.lookUp(name, keys); isDefined {
			i.evaluated[name] = value
		}
	}
	return i.evaluated[name]
}

// lookUp evaluates the definition that a Terraform reference names. name is keys joined by dots. Data sources and resource attributes give
// unknown values.
func (i *moduleInstance) lookUp(name string, keys []string) (value any, isDefined bool) {
	here := scope{moduleInstance: i}
	switch keys[0] {
	case "var":
		return i.variable(keys[1]), true
	case "local":
		return here.attribute(i.module.locals, keys[1])
	case "path":
		if keys[1] == "module" {
			return relativeTo(i.root.dir, i.module.dir), true
		}
		return ".", true
	case "terraform":
		return nil, false
	case "data":
		if source := i.module.named[name]; source != nil {
			return unknownValue(name, name, here.blockContent(source), here.filesOfDataSource(source)), true
		}
		return nil, false
	case "module":
		return here.output(name, keys[1], keys[2])
	}
	// The provider may change an attribute of a resource, so even a literal one is not its value.
	if resource := i.module.named["resource."+keys[0]+"."+keys[1]]; resource != nil {
		argument, _ := here.attribute(resource.attributes, keys[2])
		return unknownValue(name, name, argument), true
	}
	return nil, false
}

func (s scope) attribute(attributes map[string]hclsyntax.Expression, name string) (value any, isSet bool) {
	if attributes[name] == nil {
		return nil, false
	}
	return s.evaluate(attributes[name]), true
}

// variable returns the value of an input variable. A variable of the root module is always unknown, because the command line or the
// environment can set it.
func (i *moduleInstance) variable(name string) any {
	here := scope{moduleInstance: i}
	declaration := i.module.named["variable."+name]
	if declaration == nil {
		declaration = &block{}
	}
	defaultValue, hasDefault := here.attribute(declaration.attributes, "default")
	var optionalDefaults any
	if hasOptionalAttributes(declaration.attributes["type"]) {
		optionalDefaults = here.evaluate(declaration.attributes["type"])
	}
	if isRootModule := i.block == nil; isRootModule {
		return unknownValue("var."+name, name, defaultValue, optionalDefaults, i.valuesInVariableFiles(name))
	}
	value, isSet := i.caller.attribute(i.block.attributes, name)
	nullable, _ := here.attribute(declaration.attributes, "nullable")
	// Terraform also uses the default if the caller passes null for a variable with nullable = false.
	if !isSet || (value == nil && nullable == false) {
		value = defaultValue
	}
	// The value is unknown if optional() in the type may add attributes to it, or if nothing sets it.
	if optionalDefaults != nil || (!isSet && !hasDefault) {
		return unknownValue("var."+name, name, value, optionalDefaults)
	}
	return value
}

// valuesInVariableFiles returns the values that the module's .tfvars files assign to a variable, by file.
func (i *moduleInstance) valuesInVariableFiles(name string) map[string]any {
	here := scope{moduleInstance: i}
	assigned := map[string]any{}
	for file, attributes := range i.module.assigned {
		if value, isSet := here.attribute(attributes, name); isSet {
			assigned[file] = value
		}
	}
	return assigned
}

// hasOptionalAttributes reports whether the type of a variable can add attributes to its value.
func hasOptionalAttributes(variableType hclsyntax.Expression) (found bool) {
	if variableType == nil {
		return false
	}
	_ = hclsyntax.VisitAll(variableType, func(node hclsyntax.Node) hcl.Diagnostics {
		call, isCall := node.(*hclsyntax.FunctionCallExpr)
		found = found || (isCall && call.Name == "optional")
		return nil
	})
	return found
}

// output evaluates an output of a called module. name is the whole reference, and labels the result if that is unknown.
func (s scope) output(name, moduleName, outputName string) (value any, isDefined bool) {
	call := s.module.named["module."+moduleName]
	if call == nil {
		return nil, false
	}
	child := s.child(call, "")
	if child == nil {
		// A remote module often returns the argument of the same name. Its other changes are reported for the module itself.
		argument, _ := s.attribute(call.attributes, outputName)
		return unknownValue(name, name, argument), true
	}
	output := child.module.named["output."+outputName]
	if output == nil { // the reference names one instance of several
		return unknownValue(name, name, s.blockContent(call)), true
	}
	return scope{moduleInstance: child}.attribute(output.attributes, "value")
}

// blockContent evaluates the arguments and nested blocks of a block, except depends_on and timeouts, which do not affect the resulting
// objects.
func (s scope) blockContent(b *block) map[string]any {
	content := map[string]any{}
	for name, expression := range b.attributes {
		if name != "depends_on" {
			content[name] = s.evaluate(expression)
		}
	}
	for _, nested := range b.blocks {
		key := strings.Join(append([]string{nested.kind}, nested.labels...), " ")
		siblings, _ := content[key].([]any)
		if nested.kind != "timeouts" {
			content[key] = append(siblings, s.blockContent(nested))
		}
	}
	return content
}
