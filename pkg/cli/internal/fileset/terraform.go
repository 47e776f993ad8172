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

// readTerraformFile adds the literal manifests of a file's kubernetes_manifest and kubectl_manifest resources, and records other
// workload resources as unrendered. It evaluates no variable and calls no function.
func (r *reader) readTerraformFile(name string) error {
	body, err := parseHCL(name)
	if err != nil {
		return err
	}
	before := len(r.Objects) + len(r.Unread)
	for _, block := range body.Blocks {
		if block.Type != "resource" || len(block.Labels) != 2 {
			continue
		}
		if count := block.Body.Attributes["count"]; count != nil && literalValue(count.Expr) == 0.0 {
			continue
		}
		place := block.Labels[0] + "." + block.Labels[1] + " in " + name
		if argument := block.Body.Attributes[manifestArguments[block.Labels[0]]]; argument != nil {
			if err := r.addTerraformResource(manifestValue(argument.Expr), name, place, block.Labels[1]); err != nil {
				return err
			}
		}
		for prefix, command := range otherResources {
			if strings.HasPrefix(block.Labels[0], prefix) {
				r.Unread = append(r.Unread, Unread{Kind: TerraformResource, Name: place, ID: place, Advice: renderAdvice(command)})
			}
		}
	}
	if len(r.Objects)+len(r.Unread) == before {
		return fmt.Errorf("%s %w: it has no kubernetes_manifest or kubectl_manifest resource", name, manifest.ErrEmpty)
	}
	return nil
}

func parseHCL(name string) (*hclsyntax.Body, error) {
	data, err := readFile(name)
	if err != nil {
		return nil, err
	}
	if tokens, _ := hclsyntax.LexConfig(data, name, hcl.InitialPos); isNestedTooDeeply(tokens) {
		return nil, fmt.Errorf("%s: its expressions are nested too deeply", name)
	}
	file, diagnostics := hclsyntax.ParseConfig(data, name, hcl.InitialPos)
	if diagnostics.HasErrors() {
		return nil, diagnostics
	}
	return file.Body.(*hclsyntax.Body), nil
}

// isNestedTooDeeply reports whether the tokens have enough nesting or operators to endanger the HCL parser, which recurses for each
// bracket, prefix operator and condition.
func isNestedTooDeeply(tokens hclsyntax.Tokens) bool {
	const (
		maxDepth     = 100
		maxOperators = 5000
	)
	depth := 0
	operators := 0
	for _, token := range tokens {
		switch token.Type {
		case hclsyntax.TokenOBrace, hclsyntax.TokenOBrack, hclsyntax.TokenOParen, hclsyntax.TokenTemplateInterp:
			depth++
		case hclsyntax.TokenTemplateControl:
			depth = depth + 1
			operators = operators + 1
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

// addTerraformResource adds the manifest of a Terraform resource, given as a map or as YAML text. If its kind cannot be determined, it
// is recorded as unrendered. If its name depends on an expression, the resource's label is used as the name.
func (r *reader) addTerraformResource(value any, file, place, label string) error {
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
	unknown := removeUnknownFields(object, nil)
	if object["kind"] == nil || slices.ContainsFunc(unknown, func(path []string) bool { return len(path) == 0 }) {
		r.Unread = append(r.Unread, Unread{Kind: TerraformResource, Name: place, ID: place, Advice: renderAdvice(terraformCommand)})
		return nil
	}
	origin := Object{Unknown: unknown}
	if origin.DependsOnExpression("metadata", "name") {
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
	return errors.Join(err, r.add(objects, origin))
}

// literalValue converts an HCL expression to a Go value. Each part that is not a literal becomes unknownMark.
func literalValue(e hclsyntax.Expression) any {
	switch e := e.(type) {
	case *hclsyntax.LiteralValueExpr:
		return primitiveValue(e.Val)
	case *hclsyntax.ParenthesesExpr:
		return literalValue(e.Expression)
	case *hclsyntax.TemplateExpr:
		var text strings.Builder
		for _, part := range e.Parts {
			if s, isText := literalValue(part).(string); isText {
				text.WriteString(s)
			} else {
				text.WriteString(unknownMark)
			}
		}
		return text.String()
	case *hclsyntax.TupleConsExpr:
		items := make([]any, len(e.Exprs))
		for i, item := range e.Exprs {
			items[i] = literalValue(item)
		}
		return items
	case *hclsyntax.ObjectConsExpr:
		fields := map[string]any{}
		for _, item := range e.Items {
			fields[objectKey(item.KeyExpr)] = literalValue(item.ValueExpr)
		}
		return fields
	}
	return unknownMark
}

// manifestValue returns the literal value of a manifest expression. It unwraps calls such as yamlencode and jsondecode, because the
// caller accepts both an object and its text.
func manifestValue(e hclsyntax.Expression) any {
	if call, ok := e.(*hclsyntax.FunctionCallExpr); ok && len(call.Args) == 1 && slices.Contains([]string{"yamlencode", "yamldecode", "jsonencode", "jsondecode"}, call.Name) {
		return manifestValue(call.Args[0])
	}
	return literalValue(e)
}

// objectKey returns the key of an item in an HCL object, which is a bare word or an expression.
func objectKey(e hclsyntax.Expression) string {
	if key, ok := e.(*hclsyntax.ObjectConsKeyExpr); ok {
		if word := hcl.ExprAsKeyword(key.Wrapped); word != "" && !key.ForceNonLiteral {
			return word
		}
		e = key.Wrapped
	}
	return fmt.Sprint(literalValue(e))
}

// primitiveValue converts an HCL literal to nil, a string, a bool or a float64.
func primitiveValue(v cty.Value) any {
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

// removeUnknownFields deletes the fields whose values depend on a Terraform expression, and returns their paths.
// A list with any such value is deleted as a whole. path is the path of object itself.
func removeUnknownFields(object map[string]any, path []string) (unknown [][]string) {
	keys := slices.Sorted(maps.Keys(object))
	if slices.ContainsFunc(keys, func(key string) bool { return strings.Contains(key, unknownMark) }) {
		clear(object)
		return [][]string{path}
	}
	for _, key := range keys {
		fieldPath := append(slices.Clip(path), key)
		if below, isObject := object[key].(map[string]any); isObject {
			unknown = append(unknown, removeUnknownFields(below, fieldPath)...)
		} else if strings.Contains(fmt.Sprint(object[key]), unknownMark) {
			delete(object, key)
			unknown = append(unknown, fieldPath)
		}
	}
	return unknown
}

// DependsOnExpression reports whether a Terraform expression sets the field at path, one of its children or one of its parents.
func (o *Object) DependsOnExpression(path ...string) bool {
	return slices.ContainsFunc(o.Unknown, func(unknown []string) bool {
		n := min(len(unknown), len(path))
		return slices.Equal(unknown[:n], path[:n])
	})
}

// UnknownAdvice returns a message that lists the fields set by Terraform expressions, and says how to render them.
func (o *Object) UnknownAdvice() string {
	const maxNamed = 3
	var names []string
	for _, path := range o.Unknown[:min(len(o.Unknown), maxNamed)] {
		names = append(names, strings.Join(path, "."))
	}
	if more := len(o.Unknown) - maxNamed; more > 0 {
		names = append(names, fmt.Sprintf("%d more fields", more))
	}
	return "Terraform expressions set " + strings.Join(names, ", ") + ": " + renderAdvice(terraformCommand)
}

// FillUnknown copies the spec fields that depend on Terraform expressions from stored, the JSON of another version of the object.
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
