package autoscaler

import (
	"slices"
	"strconv"
	"strings"
)

// addGroup parses a value of --nodes and adds its node group. The format is MIN:MAX:NAME, or MIN:MAX:TYPE:REGION:NAME at Hetzner. The name
// can be a URL.
func (s *Settings) addGroup(text string) error {
	parts := strings.SplitN(text, ":", 3)
	if len(parts) < 3 || parts[2] == "" {
		return strconv.ErrSyntax
	}
	g := Group{Name: parts[2], Declared: true}
	var err error
	g.Min, err = strconv.ParseInt(parts[0], 10, 32)
	if err != nil {
		return err
	}
	g.Max, err = strconv.ParseInt(parts[1], 10, 32)
	if err != nil {
		return err
	}
	// Split TYPE:REGION:NAME, unless the colons belong to a URL or to options.
	if rest := strings.Split(g.Name, ":"); len(rest) == 3 && !strings.Contains(g.Name, "/") && !strings.Contains(rest[2], "=") {
		g.InstanceType = rest[0]
		g.Name = rest[2]
	}
	s.Groups = append(slices.DeleteFunc(s.Groups, func(earlier Group) bool { return earlier.Name == g.Name }), g)
	return nil
}

// MergeGroups returns the groups of the status with the instance types that --nodes declares, or the declared groups if the status
// has none.
func MergeGroups(status, declared []Group) []Group {
	if len(status) == 0 {
		return slices.SortedFunc(slices.Values(declared), func(left, right Group) int { return strings.Compare(left.Name, right.Name) })
	}
	types := map[string]string{}
	for _, g := range declared {
		types[g.Name] = g.InstanceType
	}
	merged := slices.Clone(status)
	for i := range merged {
		merged[i].InstanceType = types[merged[i].Name]
	}
	return merged
}
