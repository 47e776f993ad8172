package collect

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/input/allowlist"
	"github.com/noderes/kubectl-noderes/pkg/internal/input/mask"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/writers"
)

// neighbour prefixes the sections for objects that were not asked about.
const neighbour = "neighbour-"

// prune reduces a value in place to what the rule allows and returns it, or nil if nothing is kept. parent is the object that holds
// the value; program has the settings of the enclosing pod or template.
func prune(r *allowlist.Rule, value any, parent map[string]any, program *settings) any {
	if r.Fields == nil && r.Filter != "empty" {
		return filter(r.Filter, value, parent, program)
	}
	switch v := value.(type) {
	case []any:
		for i := range v {
			v[i] = prune(r, v[i], parent, program)
		}
		return slices.DeleteFunc(v, func(item any) bool { return item == nil })
	case map[string]any:
		if meta, ok := v["metadata"].(map[string]any); ok {
			program = settingsOf(meta)
		}
		if isContainer := r.Fields["args"] != nil; isContainer && program == nil {
			expandReferences(v)
		}
		for key, field := range v {
			sub := r.Fields[key]
			if sub == nil {
				sub = r.Fields["*"]
			}
			if sub != nil {
				field = prune(sub, field, v, program)
			}
			if sub == nil || field == nil {
				delete(v, key)
			} else {
				v[key] = field
			}
		}
		return v
	}
	return nil
}

// filter applies one of the filters that allowlist.txt describes. A value of an unexpected type is dropped.
func filter(name string, value any, parent map[string]any, program *settings) any {
	text, isText := value.(string)
	list, isList := value.([]any)
	switch {
	case name == "":
		return value
	case name == "mask" && isText:
		return maskField(text, parent)
	case name == "stock" && isText:
		reason, _ := parent["reason"].(string)
		kind, _ := parent["type"].(string)
		if text = stockMessage(text, reason, kind); text != "" {
			return text
		}
	case name == "path" && isText:
		path, _, _ := strings.Cut(text, "?")
		return path
	case name == "sizing" && isList:
		return append(sizing(list, ""), program.flags(list)...)
	case name == "sizing-args" && isList:
		return append(sizing(list, programOf(parent)), program.flags(list)...)
	case (name == "env" || name == "sizing-env") && isList:
		return redactEnv(list, program, name == "env")
	case name == "writers" && isList:
		if kept := writers.Reduce(list); len(kept) > 0 {
			return kept
		}
	case name == "resizes" && isList:
		return resizes(list)
	case name == "settings":
		return redactConfigMapData(value)
	case name == "topology":
		return redactAttributes(value)
	case name == "annotations":
		return redactAnnotations(value)
	case name == "hashed-annotations":
		return replaceTexts(value, allowlist.HashedAnnotation)
	case name == "digest":
		return replaceTexts(value, func(_, text string) string { return mask.Digest(text) })
	}
	return nil
}

// replaceTexts replaces a text, or each value of a map. An empty map stays, because Karpenter hashes it.
func replaceTexts(value any, replace func(key, text string) string) any {
	switch value := value.(type) {
	case string:
		return replace("", value)
	case map[string]any:
		for key, item := range value {
			if text, isText := item.(string); isText {
				value[key] = replace(key, text)
			} else {
				delete(value, key)
			}
		}
		return value
	}
	return nil
}

// maskField masks a message as free text, so that a bundle holds no more of it than the rules see.
func maskField(text string, parent map[string]any) string {
	switch {
	case parent["message"] != text:
		return mask.Text(text)
	case parent["exitCode"] != nil:
		return mask.Message(text, mask.MaxTerminationBytes)
	}
	return mask.Message(text, mask.MaxMessageBytes)
}

// resizes keeps the entries of managedFields that an in-place resize wrote. They hold names of fields and containers, but no values.
func resizes(entries []any) any {
	var out []any
	for _, item := range entries {
		if entry, _ := item.(map[string]any); entry["subresource"] == "resize" {
			out = append(out, map[string]any{"subresource": "resize", "time": entry["time"], "fieldsV1": entry["fieldsV1"]})
		}
	}
	if len(out) == 0 {
		return nil
	}
	return out
}

func redactAnnotations(value any) any {
	annotations, _ := value.(map[string]any)
	for key, v := range annotations {
		if text, ok := v.(string); ok && allowlist.KeepsAnnotation(key) {
			annotations[key] = mask.Text(text)
		} else {
			delete(annotations, key)
		}
	}
	if len(annotations) == 0 {
		return nil
	}
	return annotations
}

// stockMessage is a neighbour's message if Kubernetes wrote it from a fixed template, and otherwise "".
func stockMessage(message, reason, conditionType string) string {
	fromTemplate := allowlist.IsStockReason(reason) || allowlist.IsStockReason(conditionType)
	if message == "" || !fromTemplate {
		return ""
	}
	return mask.Message(message, mask.MaxMessageBytes)
}
