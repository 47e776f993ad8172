package nodeclass

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// The selector terms of an EC2NodeClass are not hashed. The provider compares each instance with what they resolve to.

const (
	amiTerms  = "amiSelectorTerms"
	amiFamily = "amiFamily"
)

func (c *Class) terms(field string) []any {
	terms, _ := c.spec[field].([]any)
	return terms
}

func termField(term any, name string) string {
	fields, _ := term.(map[string]any)
	value, _ := fields[name].(string)
	return value
}

// aliasOf is "" without one. The CRD allows no other term beside an alias.
func aliasOf(terms []any) string {
	if len(terms) == 0 {
		return ""
	}
	return termField(terms[0], "alias")
}

// impliedFamily is the amiFamily of a class that sets none.
func impliedFamily(terms []any) string {
	name, _, _ := strings.Cut(aliasOf(terms), "@")
	for _, family := range []string{"AL2", "AL2023", "Bottlerocket", "Windows2019", "Windows2022", "Windows2025"} {
		if strings.ToLower(family) == name {
			return family
		}
	}
	return "Custom"
}

// ids is nil unless every term is an ID.
func (c change) ids() (ids []string) {
	for _, term := range c.next.terms(c.field) {
		id := termField(term, "id")
		if id == "" {
			return nil
		}
		ids = append(ids, id)
	}
	return ids
}

// onlyAdds reports whether every old term is still there.
func (c change) onlyAdds() bool {
	kept := map[string]bool{}
	for _, term := range c.next.terms(c.field) {
		kept[text(term)] = true
	}
	return !slices.ContainsFunc(c.old.terms(c.field), func(term any) bool { return !kept[text(term)] })
}

func idsOf(all []resolved) (ids []string) {
	for _, r := range all {
		ids = append(ids, r.ID)
	}
	return ids
}

func within(some, all []string) bool {
	return !slices.ContainsFunc(some, func(id string) bool { return !slices.Contains(all, id) })
}

// imageName has the release in the name of an image that an alias can select.
var imageName = lazyregexp.New(`^(?:amazon-eks-|bottlerocket-).*-(v\d{8}|v\d+\.\d+\.\d+)(?:-[0-9a-f]+)?$`)

// images assumes that a named image exists.
func images(c change, n Node) Effect {
	if ids := c.ids(); ids != nil && n.ImageID != "" {
		switch {
		case !slices.Contains(ids, n.ImageID):
			return Drifts
		case len(ids) == 1 || within(ids, idsOf(c.old.status.AMIs)):
			return Stays
		}
		return MayDrift // a newer one of the images may suit the node too
	}
	family, release := c.next.pinnedRelease()
	oldFamily, runs := c.old.pinnedRelease()
	if runs == "" {
		runs = c.old.releaseOf(n.ImageID)
	}
	switch {
	case family != "" && oldFamily != "" && family != oldFamily:
		return Drifts
	case release == "" || runs == "":
		return MayDrift
	case release != runs:
		return Drifts
	case oldFamily == "":
		return MayDrift // the alias may select another variant of that release
	}
	return Stays
}

// pinnedRelease returns the family of the alias, and its release as the names of images have it, such as v1.54.0. The release is ""
// for latest. The provider accepts one of Bottlerocket without the v.
func (c *Class) pinnedRelease() (family, release string) {
	family, release, _ = strings.Cut(aliasOf(c.terms(amiTerms)), "@")
	switch {
	case family == "bottlerocket" && release != "latest" && release != "":
		return family, "v" + strings.TrimLeft(release, "v")
	case strings.HasPrefix(release, "v"):
		return family, release
	}
	return family, ""
}

// releaseOf is "" if the status does not name the image.
func (c *Class) releaseOf(imageID string) string {
	for _, image := range c.status.AMIs {
		if m := imageName().FindStringSubmatch(image.Name); m != nil && image.ID == imageID && imageID != "" {
			return m[1]
		}
	}
	return ""
}

func securityGroups(c change, _ Node) Effect {
	ids := c.ids()
	now := idsOf(c.old.status.SecurityGroups)
	switch {
	case ids == nil || now == nil:
		return MayDrift
	case within(ids, now) && within(now, ids):
		return Stays
	}
	return Drifts
}

// subnets cannot name the nodes that drift, because a NodeClaim does not show its subnet.
func subnets(c change, _ Node) Effect {
	ids := c.ids()
	now := idsOf(c.old.status.Subnets)
	switch known := ids != nil && now != nil; {
	case c.onlyAdds(), known && within(now, ids):
		return Stays
	case known && !slices.ContainsFunc(now, func(id string) bool { return slices.Contains(ids, id) }):
		return Drifts
	}
	return MayDrift
}

func reservations(c change, n Node) Effect {
	if !n.Reserved || c.onlyAdds() {
		return Stays
	}
	return MayDrift
}
