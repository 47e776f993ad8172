// Package language knows the runtimes of programming languages: how to recognise one, and which settings size its heap.
package language

import (
	"fmt"
	"math"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	table "github.com/noderes/kubectl-noderes/pkg/internal/program"
)

// Name is that of a runtime that sizes its heap by rules of its own.
type Name string

const (
	JVM    Name = "JVM"
	Golang Name = "Go"
	Nodejs Name = "Node.js"
	// Interpreters that know nothing of a memory limit.
	Python Name = "Python"
	Ruby   Name = "Ruby"
	PHP    Name = "PHP"
)

// Setting is one setting that sizes a runtime. No more of the text that it
// stood in is kept: environment variables and arguments may hold secrets.
type Setting struct {
	Flag  string // "-Xmx512m", "GOMEMLIMIT=400MiB"
	Where string // field of the pod
	Bytes uint64 // the size it asks for; 0 for a percentage
	Share float64
}

var (
	pythonComm = regexp.MustCompile(`^(python[0-9.]*|gunicorn|uwsgi|celery)$`)
	rubyComm   = regexp.MustCompile(`^(ruby[0-9.]*|puma|unicorn|sidekiq)\b`)
	phpComm    = regexp.MustCompile(`^php(-fpm)?[0-9.]*$`)
)

// OfProcess goes by the name that a process has. A Go program has any.
func OfProcess(comm string) (Name, bool) {
	switch {
	case comm == "java":
		return JVM, true
	case comm == "node" || comm == "nodejs" || comm == "node-MainThread":
		return Nodejs, true
	case pythonComm.MatchString(comm):
		return Python, true
	case rubyComm.MatchString(comm):
		return Ruby, true
	case phpComm.MatchString(comm):
		return PHP, true
	}
	return "", false
}

var imagesOf = []struct {
	language Name
	name     *regexp.Regexp
}{
	{JVM, regexp.MustCompile(`^((.+-)?(openjdk|java[0-9]*|jdk[0-9]*|jre[0-9]*)|(eclipse-)?temurin|(amazon)?corretto|ibm-semeru-runtimes|sapmachine|zulu-openjdk|tomcat|jetty|wildfly|keycloak|elasticsearch|logstash|cassandra|kafka|zookeeper|jenkins|neo4j)(-|_|$)`)},
	{Golang, regexp.MustCompile(`^golang(-|_|$)`)},
	{Nodejs, regexp.MustCompile(`^node(js)?[0-9]*(-|_|$)`)},
	{Python, regexp.MustCompile(`^python[0-9]*(-|_|$)`)},
	{Ruby, regexp.MustCompile(`^ruby(-|_|$)`)},
	{PHP, regexp.MustCompile(`^php(-|_|$)`)},
}

// OfImage goes by the last element of the image's name, without tag.
func OfImage(image string) (Name, bool) {
	name, _, _ := strings.Cut(image, "@")
	name, _, _ = strings.Cut(path.Base(name), ":")
	if name == "node-exporter" || name == "node_exporter" || strings.HasPrefix(name, "node-problem-detector") {
		return "", false // of nodes, not of Node.js
	}
	for _, i := range imagesOf {
		if i.name.MatchString(name) {
			return i.language, true
		}
	}
	return "", false
}

var (
	jvmSize    = regexp.MustCompile(`^-(Xmx|Xms)([0-9]{1,15})([kKmMgGtT]?)$`)
	jvmOption  = regexp.MustCompile(`^-XX:(MaxRAMPercentage|InitialRAMPercentage|MaxDirectMemorySize|MaxMetaspaceSize|ReservedCodeCacheSize|MaxHeapSize|MaxRAM)=([0-9]{1,15})(\.[0-9]{1,6})?([kKmMgGtT]?)$`)
	oldSpace   = regexp.MustCompile(`^--max[-_]old[-_]space[-_]size=([0-9]{1,12})$`)
	goMemLimit = regexp.MustCompile(`^([0-9]{1,18})(B|KiB|MiB|GiB|TiB)?$`)
	goGC       = regexp.MustCompile(`^(off|[0-9]{1,9})$`)
)

// jvmVariables are read by the JVM itself, the first before the command line;
// what stands last wins. Others of the usual names reach it through a script.
var jvmVariables = []string{"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "JAVA_OPTS", "JAVA_OPTIONS", "JVM_OPTS", "CATALINA_OPTS", "ES_JAVA_OPTS", "LS_JAVA_OPTS", "KAFKA_HEAP_OPTS"}

// heapVariables hold the size alone, of which the start scripts of Cassandra, Solr, Neo4j and others make -Xmx.
var heapVariables = []string{"MAX_HEAP_SIZE", "SOLR_HEAP", "NEO4J_dbms_memory_heap_max__size", "NEO4J_server_memory_heap_max__size", "HEAP_SIZE", "JVM_HEAP_SIZE"}

var heapSize = regexp.MustCompile(`^([0-9]{1,15})([kKmMgG])$`)

// SettingsOf picks the settings of an allow-list out of the container's
// environment variables and arguments.
func SettingsOf(k facts.Container) map[Name][]Setting {
	found := map[Name][]Setting{}
	fromWords := func(words []string, where string) {
		for _, word := range words {
			if s, lang, ok := parseFlag(strings.Trim(word, `"'`)); ok {
				s.Where = where
				found[lang] = append(found[lang], s)
			}
		}
	}
	variables := map[string]string{}
	for _, e := range k.Env {
		if e.ValueFrom == nil {
			variables[e.Name] = e.Value // the last of equal names counts
		}
	}
	env := func(name string) {
		if value, ok := variables[name]; ok {
			fromWords(strings.Fields(value), fmt.Sprintf("%s.env[%s]", k.Field("spec"), name))
		}
	}
	for _, name := range jvmVariables {
		env(name)
	}
	env("NODE_OPTIONS")
	ignored := table.Parse(slices.Concat(k.Command, k.Args)...).Ignored
	for _, list := range []struct {
		name  string
		words []string
	}{{"command", k.Command}, {"args", k.Args}} {
		for _, argument := range list.words {
			words := slices.DeleteFunc(strings.Fields(argument), func(word string) bool {
				return slices.ContainsFunc(ignored, func(f table.Flag) bool { return f.String() == word })
			})
			fromWords(words, k.Field("spec")+"."+list.name)
		}
	}
	for _, name := range heapVariables {
		if m := heapSize.FindStringSubmatch(variables[name]); m != nil {
			found[JVM] = append(found[JVM], Setting{Flag: name + "=" + m[0], Where: fmt.Sprintf("%s.env[%s]", k.Field("spec"), name), Bytes: sized(m[1], m[2])})
		}
	}
	env("_JAVA_OPTIONS")
	if value, ok := variables["GOMEMLIMIT"]; ok {
		s := Setting{Flag: "GOMEMLIMIT", Where: fmt.Sprintf("%s.env[GOMEMLIMIT]", k.Field("spec"))}
		if m := goMemLimit.FindStringSubmatch(value); m != nil {
			s.Flag, s.Bytes = "GOMEMLIMIT="+value, sized(m[1], strings.TrimSuffix(strings.TrimSuffix(m[2], "B"), "i"))
			found[Golang] = append(found[Golang], s)
		} else if value == "off" {
			s.Flag = "GOMEMLIMIT=off"
			found[Golang] = append(found[Golang], s)
		}
	}
	if value, ok := variables["GOGC"]; ok && goGC.MatchString(value) {
		found[Golang] = append(found[Golang], Setting{Flag: "GOGC=" + value, Where: fmt.Sprintf("%s.env[GOGC]", k.Field("spec"))})
	}
	return found
}

func parseFlag(word string) (Setting, Name, bool) {
	if m := jvmSize.FindStringSubmatch(word); m != nil {
		return Setting{Flag: word, Bytes: sized(m[2], m[3])}, JVM, true
	}
	if m := jvmOption.FindStringSubmatch(word); m != nil {
		s := Setting{Flag: word}
		if strings.HasSuffix(m[1], "Percentage") {
			s.Share, _ = strconv.ParseFloat(m[2]+m[3], 64)
			s.Share /= 100
		} else {
			s.Bytes = sized(m[2], m[4])
		}
		return s, JVM, true
	}
	if m := oldSpace.FindStringSubmatch(word); m != nil {
		return Setting{Flag: word, Bytes: sized(m[1], "M")}, Nodejs, true
	}
	return Setting{}, "", false
}

// sized is a number of binary units, as all of these runtimes count.
func sized(digits, unit string) uint64 {
	n, err := strconv.ParseUint(digits, 10, 64)
	shift := map[string]uint{"": 0, "K": 10, "M": 20, "G": 30, "T": 40}[strings.ToUpper(unit)]
	if err != nil || n > math.MaxInt64>>shift {
		return math.MaxInt64
	}
	return n << shift
}

var (
	jvmImage   = regexp.MustCompile(`(^|[-_])(java|openjdk|jdk|jre|temurin|adoptopenjdk|corretto|zulu|tomcat|jetty)[0-9]*([-_:]|$)`)
	jvmUpdate  = regexp.MustCompile(`(?:^|[^0-9])(?:8u|1\.8\.0[_-]|jdk8u)([0-9]{1,3})(?:[^0-9]|$)`)
	jvmEleven  = regexp.MustCompile(`(?:^|[^0-9])11\.0\.([0-9]{1,2})(?:[^0-9]|$)`)
	jvmAncient = regexp.MustCompile(`^(java:.*|.*(openjdk|jdk|jre):?-?[679]([-_].*)?)$`)
)

// SeesNoLimit says whether an image's name tells a JVM that does not know the memory limit of its container: one before 8u191 knows
// none, and one before 8u372 or 11.0.16 none of cgroup v2. The image java of Docker Hub ended with 8u111.
func SeesNoLimit(image string, cgroupV2 bool) bool {
	image, _, _ = strings.Cut(path.Base(image), "@")
	if !jvmImage.MatchString(image) {
		return false
	}
	if m := jvmUpdate.FindStringSubmatch(image); m != nil {
		update, _ := strconv.Atoi(m[1])
		return update < 191 || cgroupV2 && update < 372
	}
	if m := jvmEleven.FindStringSubmatch(image); m != nil {
		update, _ := strconv.Atoi(m[1])
		return cgroupV2 && update < 16
	}
	return jvmAncient.MatchString(image)
}
