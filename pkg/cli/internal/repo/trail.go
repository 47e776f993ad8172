package repo

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/cli/internal/yamledit"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/values"
	"github.com/noderes/kubectl-noderes/pkg/internal/revision"
)

// This file says what the keys above a scalar call it.

var (
	amountWords = []string{"limit", "request", "memory", "mem", "cpu"}
	// structuralWords say nothing about a workload.
	structuralWords = values.Words("resources spec template containers controllers app applications helm values object source patches patch data parameters")
)

func objectOf(root *yamledit.Node) change.Object {
	return change.Object{Kind: root.TextAt("kind"), Name: root.TextAt("metadata", "name")}
}

// keyOf returns the key of a node. For the value of a parameter or of a JSON patch, that is its name or path.
func keyOf(node *yamledit.Node) string {
	if node.Key == "value" {
		return cmp.Or(node.Beside("name"), node.Beside("path"))
	}
	return node.Key
}

// trailOf returns the keys above a node, with the names and namespaces of the items and objects on the way.
func trailOf(node *yamledit.Node) (trail []string) {
	for _, above := range slices.Backward(node.Lineage()) {
		trail = append(trail, keyOf(above))
		if above.Key == "" {
			trail = append(trail, above.TextAt("name"), above.TextAt("metadata", "name"), above.TextAt("metadata", "namespace"), above.TextAt("target", "name"))
		}
	}
	return trail
}

// fit is how well the key of a scalar names a field.
type fit int

const (
	otherField fit = iota
	// similarField names the resource, but not whether it is the limit or the request.
	similarField
	sameField
)

func fitOf(node *yamledit.Node, key revision.Key) fit {
	lineage := node.Lineage()
	if len(lineage) < 2 {
		return otherField
	}
	words := values.Words(keyOf(node), keyOf(lineage[1]))
	side, name := amountOf(key)
	if side == "" {
		field := key.Path.Last()
		if field == "value" { // that of a variable
			field = key.Path[len(key.Path)-2]
		}
		own := slices.DeleteFunc(values.Words(path.Base(keyOf(node))), func(word string) bool { return word == "count" })
		if slices.Equal(own, values.Words(path.Base(field))) || (node.Key == "count" && field == "replicas") {
			return sameField
		}
		return otherField
	}
	isVariable := slices.ContainsFunc(lineage, func(above *yamledit.Node) bool { return above.Key == "env" })
	namesResource := otherWords(values.Words(name), words) == 0 || (name == "memory" && slices.Contains(words, "mem"))
	switch {
	case isVariable || !namesResource:
		return otherField
	case slices.Contains(words, strings.TrimSuffix(side, "s")):
		return sameField
	case slices.Contains(words, "limit"), slices.Contains(words, "request"):
		return otherField
	}
	return similarField
}

// neighborOf returns the scalar for another amount of the container whose amount a node is, or nil.
func neighborOf(node *yamledit.Node, key revision.Key) (neighbor *yamledit.Node) {
	componentOf := func(node *yamledit.Node) []string {
		return slices.DeleteFunc(values.Words(trailOf(node)...), func(word string) bool { return slices.Contains(amountWords, word) })
	}
	lineage := node.Lineage()
	block := lineage[min(1, len(lineage)-1)]
	if isNested := node.Key == "value" || sharedWords(values.Words(block.Key), amountWords) > 0; isNested && len(lineage) > 2 {
		block = lineage[2]
	}
	block.Walk(func(other *yamledit.Node) {
		if neighbor == nil && amount().MatchString(other.Value) && fitOf(other, key) == sameField && slices.Equal(componentOf(other), componentOf(node)) {
			neighbor = other
		}
	})
	return neighbor
}
