package describe

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/input/fragment"
)

// People paste describe output from any line, leave out its middle, and lose its indentation. The keys still show where a line belongs.
// An outline writes each object again as kubectl indents it, with a cutMark wherever lines may be missing.

const cutMark = "...:"

// maxUnnamed bounds the fragments of a text. One can be a single line, so the size of the text does not.
const maxUnnamed = 1_000

// The keys of each level. Those of a container are in the order in which kubectl prints them.
var (
	podKeys = []string{
		"Name", "Namespace", "Priority", "Priority Class Name", "Runtime Class Name", "Service Account", "Node", "Start Time", "Labels", "Annotations",
		"Status", "Termination Grace Period", "Reason", "Message", "SeccompProfile", "IP", "IPs", "Controlled By", "NominatedNodeName", "Resources",
		"Init Containers", "Containers", "Ephemeral Containers", "Readiness Gates", "Conditions", "Volumes", "QoS Class", "Node-Selectors", "Tolerations",
		"Topology Spread Constraints", "Events",
	}
	nodeKeys = []string{
		"Roles", "Role", "Taints", "Unschedulable", "Lease", "Addresses", "Capacity", "Allocatable", "System Info", "PodCIDR", "PodCIDRs", "ProviderID",
		"Non-terminated Pods", "Allocated resources",
	}
	containerKeys = []string{
		"Container ID", "Image", "Image ID", "Port", "Ports", "Host Port", "Host Ports", "Command", "Args", "State", "Last State", "Ready", "Restart Count",
		"Limits", "Requests", "Liveness", "Readiness", "Startup", "Environment Variables from", "Environment", "Mounts",
	}
	stateKeys  = []string{"Reason", "Message", "Exit Code", "Signal", "Started", "Finished"}
	endReasons = []string{"OOMKilled", "Error", "Completed", "StartError", "ContainerCannotRun", "ContainerStatusUnknown"}

	stateLine     = regexp.MustCompile(`^(?:Last )?State:\s+(?:Running|Waiting|Terminated)$`)
	containerName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,62}:$`)
	amountLine    = regexp.MustCompile(`^(?:cpu|memory|pods|ephemeral-storage|hugepages-\w+|[\w.-]+/[\w.-]+):\s+\S+$`)
	otherKey      = regexp.MustCompile(`^[A-Z][\w -]{0,40}$`)
)

// line is a line of the text, or several if a value has line breaks.
type line struct {
	text, key, value string
	// indent is -1 where it may have been lost.
	indent int
}

type outline struct {
	objects [][]string
	// rest are the lines from the current one on.
	rest []line

	// section is the open key of the object, and field that of its container. They have "" as key if there is none.
	section, field line
	sections       []string
	// container are the keys of the open container, nil if there is none.
	container []string
	// implied is where the object has the header of containers that the text did not, or -1.
	implied    int
	containers fragment.Names
	// unnamed counts the objects that do not begin with their name.
	unnamed int
}

// split returns the lines of each object.
func split(text string) ([][]string, error) {
	o := &outline{rest: linesOf(text)}
	for ; len(o.rest) > 0; o.rest = o.rest[1:] {
		o.place(o.rest[0])
		if o.unnamed > maxUnnamed {
			return nil, fmt.Errorf("more than %d parts of kubectl describe output without a Name: pass the output of kubectl get pods -o json", maxUnnamed)
		}
	}
	return o.objects, nil
}

// grepPrefix is what grep -n puts before a line.
var grepPrefix = regexp.MustCompile(`^[0-9]+[:-]`)

func linesOf(text string) []line {
	raw := strings.Split(strings.Trim(strings.ReplaceAll(text, "\r", ""), "\n"), "\n")
	if !slices.ContainsFunc(raw, func(text string) bool { return !grepPrefix.MatchString(text) && text != "--" }) {
		for i := range raw {
			raw[i] = grepPrefix.ReplaceAllString(raw[i], "")
		}
	}
	var lines []line
	margin := 0 // of the object, which the further lines of a value have too
	for i := 0; i < len(raw); i++ {
		l := line{text: strings.TrimSpace(raw[i]), indent: indentOf(raw[i])}
		if l.text == "" {
			continue
		}
		if nameLine.MatchString(l.text) && len(lines) == 0 {
			margin = l.indent
		}
		for n := valueLines(raw[i:]); n > 1; n-- {
			i++
			if more := strings.TrimRight(raw[i], " \t"); more != "" || n > 2 {
				l.text += "\n" + more[min(margin, indentOf(more)):]
			}
		}
		if key, value, found := strings.Cut(l.text, ":"); found {
			l.key, l.value = key, strings.TrimSpace(value)
		}
		if len(lines) == 0 && l.indent == 0 && l.key != "Name" {
			l.indent = -1
		}
		lines = append(lines, l)
	}
	return lines
}

var execProbe = regexp.MustCompile(`^\s*(?:Liveness|Readiness|Startup): +exec \[`)

// valueLines counts the lines of a termination message or of a probe's script, which are printed as they are, without indentation.
func valueLines(lines []string) int {
	const maxLines = 200
	message := strings.HasPrefix(strings.TrimSpace(lines[0]), "Message:")
	if !message && !execProbe.MatchString(lines[0]) {
		return 1
	}
	for n, text := range lines[:min(len(lines), maxLines)] {
		trimmed := strings.TrimSpace(text)
		switch {
		case stateLine.MatchString(trimmed):
			return 1
		case message && strings.HasPrefix(trimmed, "Exit Code:"):
			return n
		case !message && strings.Contains(text, "] delay="):
			return n + 1
		}
	}
	return 1
}

func (l line) isBelow(parent line) bool {
	return parent.key != "" && parent.indent >= 0 && l.indent > parent.indent
}

func (o *outline) write(indent int, text string) {
	last := len(o.objects) - 1
	o.objects[last] = append(o.objects[last], strings.Repeat(" ", indent)+text)
}

func (o *outline) inContainers() bool { return strings.HasSuffix(o.section.key, "Containers") }

func (o *outline) inState() bool { return strings.HasSuffix(o.field.key, "State") }

func (o *outline) place(l line) {
	isState := stateLine.MatchString(l.text)
	switch {
	case fragment.IsElision(l.text):
		o.cut()
	case o.isEvent(l):
		o.addEvent(l)
	case o.inState() && slices.Contains(stateKeys, l.key) && !o.repeatsInState(l):
		o.write(6, l.text)
	case !isState && l.isBelow(o.field) && !o.inState():
		o.write(max(6, 4+l.indent-o.field.indent), l.text)
	case !isState && l.isBelow(o.section) && !o.inContainers():
		o.write(max(2, l.indent-o.section.indent), l.text)
	case o.beginsContainer(l):
		o.openContainer(l.key)
	case slices.Contains(containerKeys, l.key):
		o.addField(l)
	case o.beginsState(l):
	case o.isSection(l):
		o.addSection(l)
	default:
		o.addUnindented(l)
	}
}

// cut ends the open lists.
func (o *outline) cut() {
	if o.container != nil {
		o.write(4, cutMark)
		o.field = line{}
	} else if o.section.key != "" && o.section.key != "Events" {
		o.write(0, cutMark)
		o.section = line{}
	}
}

func (o *outline) isEvent(l line) bool {
	if isEventRow(l.text) || eventHeader.MatchString(l.text) {
		return true
	}
	// A message can have several lines.
	beginsOther := nameLine.MatchString(l.text) || stateLine.MatchString(l.text)
	ofContainer := o.beginsContainer(l) || slices.Contains(containerKeys, l.key)
	return o.section.key == "Events" && !beginsOther && !ofContainer
}

func (o *outline) addEvent(l line) {
	if o.section.key != "Events" {
		o.addSection(line{text: "Events:", key: "Events"})
	}
	if isEventRow(l.text) {
		o.write(2, l.text)
	} else {
		o.write(l.indent-min(l.indent, max(o.section.indent, 0)), l.text)
	}
}

// repeatsInState reports whether the open state has a line's key already. The line then belongs to another state, as after grep.
func (o *outline) repeatsInState(l line) bool {
	for _, written := range slices.Backward(o.objects[len(o.objects)-1]) {
		if indentOf(written) < 6 {
			break
		}
		if strings.HasPrefix(written[6:], l.key+":") {
			return true
		}
	}
	return false
}

func (o *outline) beginsContainer(l line) bool {
	if !containerName.MatchString(l.text) {
		return false
	}
	if len(o.rest) > 1 && slices.Contains(containerKeys, o.rest[1].key) {
		// Otherwise it may be a word that introduces the paste, such as "error:".
		return o.inContainers() || l.indent > 0 || slices.Contains(containerKeys[:2], o.rest[1].key)
	}
	return o.inContainers() && (len(o.rest) == 1 || fragment.IsElision(o.rest[1].text))
}

func (o *outline) begin() {
	*o = outline{objects: append(o.objects, nil), rest: o.rest, implied: -1, unnamed: o.unnamed}
	if o.rest[0].key != "Name" {
		o.unnamed++
	}
}

func (o *outline) openContainer(name string) {
	if !o.inContainers() {
		if len(o.objects) == 0 || slices.Contains(o.sections, "Containers") {
			o.begin()
		}
		o.write(0, cutMark)
		o.implied = len(o.objects[len(o.objects)-1])
		o.write(0, "Containers:")
		o.section, o.sections = line{key: "Containers"}, append(o.sections, "Containers")
	}
	o.write(2, o.containers.Or(name)+":")
	o.container, o.field = []string{}, line{}
	if name == "" {
		o.write(4, cutMark)
	}
}

func (o *outline) addField(l line) {
	if slices.Contains(o.container, l.key) && o.implied >= 0 { // the output of grep, perhaps of several pods
		o.begin()
	}
	if o.container == nil || slices.Contains(o.container, l.key) {
		o.openContainer("")
	}
	o.write(4, l.text)
	o.container, o.field = append(o.container, l.key), l
}

// beginsState adds the lines of a state whose first line was cut off, and reports whether the line is one of them.
func (o *outline) beginsState(l line) bool {
	n := 0
	reason, ended := "", false
	for ; n < len(o.rest) && n < len(stateKeys) && slices.Contains(stateKeys, o.rest[n].key); n++ {
		if o.rest[n].key == "Reason" {
			if n > 0 {
				break
			}
			reason = o.rest[n].value
		}
		ended = ended || o.rest[n].key == "Exit Code"
	}
	beforeLastState := n < len(o.rest) && o.rest[n].key == "Last State"
	switch {
	case !ended && !slices.Contains(endReasons, reason):
		if !strings.HasSuffix(reason, "BackOff") {
			return n > 0 && l.key != "Reason" && l.key != "Message" // a time alone is of no use
		}
		o.addField(line{text: "State: Waiting", key: "State"})
	case beforeLastState:
		o.addField(line{text: "State: Terminated", key: "State"})
	default: // it may be an earlier run
		o.addField(line{text: "Last State: Terminated", key: "Last State"})
	}
	o.write(6, l.text)
	return true
}

func (o *outline) isSection(l line) bool {
	if o.isUnindentedEntry(l) {
		return false
	}
	if slices.Contains(podKeys, l.key) || slices.Contains(nodeKeys, l.key) {
		return true
	}
	const maxSections = 100
	inWholeObject := len(o.sections) < maxSections && slices.Contains(o.sections, "Name") && o.container == nil
	return inWholeObject && otherKey.MatchString(l.key) && l.indent == o.section.indent
}

// isUnindentedEntry reports whether a line that has the key of a section is an entry of the open one.
func (o *outline) isUnindentedEntry(l line) bool {
	beginsObject := len(o.rest) > 1 && slices.Contains([]string{"Namespace", "Roles"}, o.rest[1].key)
	isVolumeSource := o.section.key == "Volumes" && l.key == "Name" && !beginsObject
	return isVolumeSource || (o.section.key == "IPs" && l.key == "IP")
}

func (o *outline) addSection(l line) {
	switch {
	case l.key == "Containers" && o.inContainers() && o.implied >= 0:
		o.objects[len(o.objects)-1][o.implied], o.implied = "Init Containers:", -1
	case len(o.objects) == 0, l.key == "Name", slices.Contains(o.sections, l.key):
		o.begin()
	}
	o.write(0, l.text)
	o.section, o.sections, o.container, o.field = l, append(o.sections, l.key), nil, line{}
}

// addUnindented places a line by its form. Anything else is other text, which may stand for lines that are missing.
func (o *outline) addUnindented(l line) {
	isAmount := amountLine.MatchString(l.text)
	switch {
	case nodeCondition.MatchString(l.text):
		if o.section.key != "Conditions" {
			o.addSection(line{text: "Conditions:", key: "Conditions"})
		}
		o.write(2, l.text)
	case o.field.key == "Limits", o.field.key == "Requests":
		if isAmount {
			o.write(6, l.text)
		} else {
			o.cut()
		}
	case o.field.key != "" && o.field.value == "":
		o.write(6, l.text)
	case o.container != nil:
		if !l.isBelow(o.field) {
			o.cut()
		}
	case o.section.key == "Capacity", o.section.key == "Allocatable":
		if isAmount {
			o.write(2, l.text)
		}
	case o.section.key != "" && !o.inContainers():
		o.write(2, l.text)
	}
}
