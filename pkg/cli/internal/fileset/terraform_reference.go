package fileset

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// instance is one use of a module.
type instance struct {
	*evaluation
	module *module
	// address is the prefix of its resources' addresses, such as "module.pools.".
	address string
	// block calls it in the scope caller. Both are unset for the root module.
	block  *block
	caller scope
	// known has the references that were evaluated.
	known map[string]any
}

// child returns the instance of a local module that a block calls. It returns nil for a remote module, and for a cycle.
func (s scope) child(call *block, address string) *instance {
	dir := s.module.localSource(call)
	if dir == "" {
		return nil
	}
	for above := s.instance; above != nil; above = above.caller.instance {
		if above.module.dir == dir {
			return nil
		}
	}
	const stepsPerInstance = 100
	s.steps += stepsPerInstance
	return &instance{evaluation: s.evaluation, module: s.reader.loadModule(dir), address: address + ".", block: call, caller: s, known: map[string]any{}}
}

// reference returns the value of a name such as local.limits.cpu.
func (s scope) reference(keys []string) any {
	var value any
	if named, isNamed := s.names[keys[0]]; isNamed {
		value = pick(named, keys[1:])
	} else {
		length := min(definitionLength(keys[0]), len(keys))
		value = pick(s.definition(keys[:length]), keys[length:])
	}
	s.charge(value)
	if s.isExhausted() {
		return nil
	}
	return value
}

// definitionLength is how many keys of a reference name something that is defined in one place.
func definitionLength(root string) int {
	if slices.Contains([]string{"var", "local", "path", "terraform"}, root) {
		return 2
	}
	return 3 // data.TYPE.NAME, module.NAME.OUTPUT or TYPE.NAME.ATTRIBUTE
}

// definition evaluates what keys name, once.
func (i *instance) definition(keys []string) any {
	name := strings.Join(keys, ".")
	if value, isKnown := i.known[name]; isKnown {
		return value
	}
	i.known[name] = mark(name, name) // for a cycle, and for what the files do not define
	if len(keys) == definitionLength(keys[0]) {
		if value, isDefined := i.lookUp(name, keys); isDefined {
			i.known[name] = value
		}
	}
	return i.known[name]
}

func (i *instance) lookUp(name string, keys []string) (value any, isDefined bool) {
	here := scope{instance: i}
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
			return mark(name, name, here.blockContent(source), here.filesOfDataSource(source)), true
		}
		return nil, false
	case "module":
		return here.output(name, keys[1], keys[2])
	}
	// The provider may change an attribute of a resource, so even a literal one is not its value.
	if resource := i.module.named["resource."+keys[0]+"."+keys[1]]; resource != nil {
		argument, _ := here.attribute(resource.attributes, keys[2])
		return mark(name, name, argument), true
	}
	return nil, false
}

func (s scope) attribute(attributes map[string]hclsyntax.Expression, name string) (value any, isSet bool) {
	if attributes[name] == nil {
		return nil, false
	}
	return s.value(attributes[name]), true
}

// variable returns the value of an input variable. One of the root module is unknown, because the command line or the environment
// can set it.
func (i *instance) variable(name string) any {
	here := scope{instance: i}
	declaration := i.module.named["variable."+name]
	if declaration == nil {
		declaration = &block{}
	}
	byDefault, hasDefault := here.attribute(declaration.attributes, "default")
	var optionalDefaults any
	if hasOptionalAttributes(declaration.attributes["type"]) {
		optionalDefaults = here.value(declaration.attributes["type"])
	}
	if i.block == nil {
		assigned := map[string]any{}
		for file, attributes := range i.module.assigned {
			if value, isSet := here.attribute(attributes, name); isSet {
				assigned[file] = value
			}
		}
		return mark("var."+name, name, byDefault, optionalDefaults, assigned)
	}
	value, isSet := i.caller.attribute(i.block.attributes, name)
	nullable, _ := here.attribute(declaration.attributes, "nullable")
	if !isSet || (value == nil && nullable == false) {
		value = byDefault
	}
	if optionalDefaults != nil || (!isSet && !hasDefault) {
		return mark("var."+name, name, value, optionalDefaults)
	}
	return value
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

// output returns an output of a module.
func (s scope) output(name, moduleName, outputName string) (value any, isDefined bool) {
	call := s.module.named["module."+moduleName]
	if call == nil {
		return nil, false
	}
	child := s.child(call, "")
	if child == nil {
		// A remote module often returns the argument of the same name. Its other changes are reported for the module itself.
		argument, _ := s.attribute(call.attributes, outputName)
		return mark(name, name, argument), true
	}
	output := child.module.named["output."+outputName]
	if output == nil { // the reference names one instance of several
		return mark(name, name, s.blockContent(call)), true
	}
	return scope{instance: child}.attribute(output.attributes, "value")
}

// blockContent returns the arguments and nested blocks of a block, without those that only order or guard its changes.
func (s scope) blockContent(b *block) map[string]any {
	content := map[string]any{}
	for name, expression := range b.attributes {
		if name != "depends_on" {
			content[name] = s.value(expression)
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
