package fileset

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/manifest"
)

// manifestArguments hold the manifest of a resource type.
var manifestArguments = map[string]string{"kubernetes_manifest": "manifest", "kubectl_manifest": "yaml_body"}

// otherResources create workloads or their limits without a manifest. Each is a prefix of resource types.
var otherResources = map[string]string{
	"helm_release": "helm template CHART -f VALUES", "kubernetes_deployment": asManifest, "kubernetes_stateful_set": asManifest,
	"kubernetes_daemon": asManifest, "kubernetes_pod": asManifest, "kubernetes_job": asManifest, "kubernetes_cron_job": asManifest,
	"kubernetes_horizontal_pod_autoscaler": asManifest, "kubernetes_limit_range": asManifest, "kubernetes_resource_quota": asManifest,
}

const asManifest = "kubectl get -o yaml, in a cluster where it is applied"

// unknownMark stands for the value of an expression, also within the text of a heredoc.
const unknownMark = "noderes-unknown-expression"

// terraform reads the literal manifests of a file. It evaluates no variable and calls no function.
func (r *reader) terraform(name string) error {
	body, err := parseHCL(name)
	if err != nil {
		return err
	}
	before := len(r.Objects) + len(r.Unrendered)
	for _, block := range body.Blocks {
		if block.Type != "resource" || len(block.Labels) != 2 {
			continue
		}
		if count := block.Body.Attributes["count"]; count != nil && literal(count.Expr) == 0.0 {
			continue
		}
		place := block.Labels[0] + "." + block.Labels[1] + " in " + name
		if argument := block.Body.Attributes[manifestArguments[block.Labels[0]]]; argument != nil {
			if err := r.resource(manifestOf(argument.Expr), name, place, block.Labels[1]); err != nil {
				return err
			}
		}
		for prefix, command := range otherResources {
			if strings.HasPrefix(block.Labels[0], prefix) {
				r.Unrendered = append(r.Unrendered, Unrendered{Name: place, Command: command})
			}
		}
	}
	if len(r.Objects)+len(r.Unrendered) == before {
		return fmt.Errorf("%s %w: it has no kubernetes_manifest or kubectl_manifest resource", name, manifest.ErrEmpty)
	}
	return nil
}

func parseHCL(name string) (*hclsyntax.Body, error) {
	data, err := readFile(name)
	if err != nil {
		return nil, err
	}
	if tokens, _ := hclsyntax.LexConfig(data, name, hcl.InitialPos); tooDeep(tokens) {
		return nil, fmt.Errorf("%s: its expressions are nested too deeply", name)
	}
	file, diagnostics := hclsyntax.ParseConfig(data, name, hcl.InitialPos)
	if diagnostics.HasErrors() {
		return nil, diagnostics
	}
	return file.Body.(*hclsyntax.Body), nil
}

// tooDeep protects the parser, which recurses for each bracket, prefix operator and condition.
func tooDeep(tokens hclsyntax.Tokens) bool {
	const maxDepth, maxOperators = 100, 5000
	depth, operators := 0, 0
	for _, token := range tokens {
		switch token.Type {
		case hclsyntax.TokenOBrace, hclsyntax.TokenOBrack, hclsyntax.TokenOParen, hclsyntax.TokenTemplateInterp:
			depth++
		case hclsyntax.TokenTemplateControl:
			depth, operators = depth+1, operators+1
		case hclsyntax.TokenCBrace, hclsyntax.TokenCBrack, hclsyntax.TokenCParen, hclsyntax.TokenTemplateSeqEnd:
			depth = max(depth-1, 0)
		case hclsyntax.TokenBang, hclsyntax.TokenMinus, hclsyntax.TokenQuestion, hclsyntax.TokenStar:
			operators++
		}
		if depth > maxDepth || operators > maxOperators {
			return true
		}
	}
	return false
}

// resource adds the object of a manifest, which is an object or its YAML. One whose name is unknown gets the resource's label.
func (r *reader) resource(value any, file, place, label string) error {
	if text, isText := value.(string); isText {
		value = nil // stays so for several documents, or if an expression stands for several lines
		if strings.Contains(strings.TrimSpace(text), "\n---") {
			text = ""
		}
		if err := yaml.UnmarshalStrict([]byte(text), &value); err != nil && !strings.Contains(text, unknownMark) {
			return fmt.Errorf("%s: %w", place, err)
		}
	}
	object, _ := value.(map[string]any)
	unknown := cutUnknown(object, nil)
	if object["kind"] == nil || slices.ContainsFunc(unknown, func(path []string) bool { return len(path) == 0 }) {
		r.Unrendered = append(r.Unrendered, Unrendered{Name: place, Command: terraformCommand})
		return nil
	}
	like := Object{Unknown: unknown}
	if like.DependsOnExpression("metadata", "name") {
		metadata, _ := object["metadata"].(map[string]any)
		object["metadata"] = map[string]any{"name": strings.ReplaceAll(strings.ToLower(label), "_", "-"), "namespace": metadata["namespace"]}
	}
	data, err := json.Marshal(object)
	if err != nil {
		return fmt.Errorf("%s: %w", place, err)
	}
	objects, err := manifest.Decode(data, file)
	for i := range objects {
		objects[i].Place = place
	}
	return errors.Join(err, r.add(objects, like))
}

// literal is the value of an expression, with marks for what is not written out.
func literal(e hclsyntax.Expression) any {
	switch e := e.(type) {
	case *hclsyntax.LiteralValueExpr:
		return primitive(e.Val)
	case *hclsyntax.ParenthesesExpr:
		return literal(e.Expression)
	case *hclsyntax.TemplateExpr:
		var text strings.Builder
		for _, part := range e.Parts {
			if s, isText := literal(part).(string); isText {
				text.WriteString(s)
			} else {
				text.WriteString(unknownMark)
			}
		}
		return text.String()
	case *hclsyntax.TupleConsExpr:
		items := make([]any, len(e.Exprs))
		for i, item := range e.Exprs {
			items[i] = literal(item)
		}
		return items
	case *hclsyntax.ObjectConsExpr:
		fields := map[string]any{}
		for _, item := range e.Items {
			fields[keyOf(item.KeyExpr)] = literal(item.ValueExpr)
		}
		return fields
	}
	return unknownMark
}

// manifestOf looks through the conversion between an object and its text, because a resource takes either.
func manifestOf(e hclsyntax.Expression) any {
	if call, ok := e.(*hclsyntax.FunctionCallExpr); ok && len(call.Args) == 1 && slices.Contains([]string{"yamlencode", "yamldecode", "jsonencode", "jsondecode"}, call.Name) {
		return manifestOf(call.Args[0])
	}
	return literal(e)
}

func keyOf(e hclsyntax.Expression) string {
	if key, ok := e.(*hclsyntax.ObjectConsKeyExpr); ok {
		if word := hcl.ExprAsKeyword(key.Wrapped); word != "" && !key.ForceNonLiteral {
			return word
		}
		e = key.Wrapped
	}
	return fmt.Sprint(literal(e))
}

func primitive(v cty.Value) any {
	switch {
	case v.IsNull():
		return nil
	case v.Type() == cty.String:
		return v.AsString()
	case v.Type() == cty.Bool:
		return v.True()
	}
	number, _ := v.AsBigFloat().Float64()
	return number
}

// cutUnknown removes the fields that have a mark, and returns their paths. A list is known whole or not at all.
func cutUnknown(object map[string]any, path []string) (unknown [][]string) {
	keys := slices.Sorted(maps.Keys(object))
	if slices.ContainsFunc(keys, func(key string) bool { return strings.Contains(key, unknownMark) }) {
		clear(object)
		return [][]string{path}
	}
	for _, key := range keys {
		at := append(slices.Clip(path), key)
		if below, isObject := object[key].(map[string]any); isObject {
			unknown = append(unknown, cutUnknown(below, at)...)
		} else if strings.Contains(fmt.Sprint(object[key]), unknownMark) {
			delete(object, key)
			unknown = append(unknown, at)
		}
	}
	return unknown
}

// DependsOnExpression reports whether a field, a part of it or one of its parents is unknown.
func (o *Object) DependsOnExpression(path ...string) bool {
	return slices.ContainsFunc(o.Unknown, func(unknown []string) bool {
		n := min(len(unknown), len(path))
		return slices.Equal(unknown[:n], path[:n])
	})
}

// UnknownAdvice names the fields that are not known, and how to get them.
func (o *Object) UnknownAdvice() string {
	const maxNamed = 3
	var names []string
	for _, path := range o.Unknown[:min(len(o.Unknown), maxNamed)] {
		names = append(names, strings.Join(path, "."))
	}
	if more := len(o.Unknown) - maxNamed; more > 0 {
		names = append(names, fmt.Sprintf("%d more fields", more))
	}
	return "Terraform expressions set " + strings.Join(names, ", ") + ": " + renderWith(terraformCommand)
}

// FillUnknown takes the fields of the spec that are not known from another version of the object.
func (o *Object) FillUnknown(stored []byte) error {
	if len(o.Unknown) == 0 {
		return nil
	}
	var object, from map[string]any
	if err := errors.Join(json.Unmarshal(o.JSON, &object), json.Unmarshal(stored, &from)); err != nil {
		return err
	}
	for _, path := range o.Unknown {
		if path[0] != "spec" {
			continue // the name stays
		}
		value, found, _ := unstructured.NestedFieldNoCopy(from, path...)
		if !found {
			unstructured.RemoveNestedField(object, path...)
		} else if err := unstructured.SetNestedField(object, value, path...); err != nil {
			return err
		}
	}
	var err error
	o.JSON, err = json.Marshal(object)
	return err
}
