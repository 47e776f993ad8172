package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestSettingIsMadeWhereTheFixSays(t *testing.T) {
	heap := func(where string) setting {
		return setting{Name: "-Xmx", Value: "2g", Argument: "-Xmx2g", Where: where}
	}
	inKey := func(key, old, text string) setting {
		return setting{Source: fromConfigMap, Where: "ConfigMap web, key " + key, Old: old, Argument: text}
	}
	file := func() map[string]string { return map[string]string{"a.conf": "size-policy x\nsize 9\n"} }
	for name, c := range map[string]struct {
		in      incident
		setting setting
		want    string
	}{
		"image":        {incident{}, heap("the image's entrypoint"), "run -Xmx2g"},
		"new options":  {incident{}, heap("_JAVA_OPTIONS"), "run _JAVA_OPTIONS=-Xmx2g"},
		"kept options": {incident{env: map[string]string{"OPTS": "-Da=b -Xmx1g -Xms1g"}}, heap("OPTS, keeping its other options"), "run OPTS=-Da=b -Xmx2g -Xms1g"},
		"variable":     {incident{}, setting{Name: "GOMEMLIMIT", Value: "9MiB", Where: "the container's env"}, "run GOMEMLIMIT=9MiB"},
		"joined arg":   {incident{podArgs: []string{"-Xmx1g", "Main"}}, heap("the container's args"), "run -Xmx2g Main"},
		"new JVM arg":  {incident{podArgs: []string{"Main"}}, heap("the program's arguments"), "run -Xmx2g Main"},
		"two args":     {incident{podArgs: []string{"-c", "a=1", "-c", "b=1"}}, setting{Name: "b", Argument: "-c b=2"}, "run -c a=1 -c b=2"},
		"other name":   {incident{podArgs: []string{"-s", "9"}}, setting{Name: "--size", Argument: "--size=2"}, "run -s 9 --size=2"},
		"line":         {incident{files: file()}, inKey("a.conf", "size 9", "size 2"), "run size-policy x\nsize 2\n"},
		"new line":     {incident{files: file()}, inKey("a.conf", "", "count 2"), "run size-policy x\nsize 9\ncount 2\n"},
		"unseen file":  {incident{files: file()}, setting{Name: "--size", Argument: "--size 2", Where: "a.conf"}, "run size-policy x\nsize 2\n restart"},
		"key":          {incident{variables: map[string]string{"OPTS": "-Xmx1g -Da=b"}}, inKey("OPTS", "-Xmx1g", "-Xmx2g"), "run -Xmx2g -Da=b"},
		"added to key": {incident{variables: map[string]string{"OPTS": "-Da=b"}}, inKey("OPTS", "", "-Xmx2g"), "run -Da=b -Xmx2g"},
		"wrong line":   {incident{files: file()}, inKey("a.conf", "size 8", "size 2"), `key "a.conf" does not have "size 8"`},
		"wrong key":    {incident{files: file()}, inKey("b.conf", "", "size 2"), "there is no ConfigMap web, key b.conf"},
	} {
		spec := c.in.podSpec()
		config := configuration{image: entrypoint{program: "run"}, container: appOf(&spec), files: c.in.files, variables: c.in.variables}
		err := config.set(c.setting)
		got := describe(config)
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func describe(c configuration) string {
	parts := append([]string{c.image.String()}, c.container.Args...)
	for _, e := range c.container.Env {
		parts = append(parts, fmt.Sprintf("%s=%s", e.Name, e.Value))
	}
	for _, text := range (incident{files: c.files, variables: c.variables}).configMap().Data {
		parts = append(parts, text)
	}
	if c.needsRestart {
		parts = append(parts, "restart")
	}
	return strings.Join(parts, " ")
}
