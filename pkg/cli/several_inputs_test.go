package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/test/cases"
)

const ownFiles = "testdata/own-files/"

func ownFile(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(ownFiles + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestSeveralInputsAreReadLikeAFolder(t *testing.T) {
	folder := t.TempDir()
	for _, name := range []string{"cluster.json", "nodepool.yaml", "pod.yaml"} {
		write(t, filepath.Join(folder, name), ownFile(t, name))
	}
	want, _ := run(t, ExitReport, "scan", "-o", "csv", "--from", folder)
	for _, inputs := range [][]string{
		{"-f", ownFiles + "cluster.json", "--from", ownFiles + "nodepool.yaml", "--filename", ownFiles + "pod.yaml"},
		{"-f", "-", "-f", ownFiles + "nodepool.yaml", "-f", ownFiles + "cluster.json"},
		{"-f", folder, "-f", ownFiles + "cluster.json"},
	} {
		got, errOut, _ := runWithInput(t, ownFile(t, "pod.yaml"), append([]string{"scan", "-o", "csv"}, inputs...)...)
		if got != want || errOut != "" {
			t.Errorf("%v: %s%s", inputs, errOut, firstDifference(want, got))
		}
	}
}

func TestSeveralInputsOfDifferentFormats(t *testing.T) {
	args := []string{"scan", "-o", "name", "-f", ownFiles + "cpu.stat"}
	var rows []string
	for _, name := range []string{"pod.yaml", "describe.txt", "deploy.yaml"} {
		alone, _ := run(t, ExitReport, "scan", "-o", "name", "-f", ownFiles+name)
		rows = append(rows, alone)
		args = append(args, "-f", ownFiles+name)
	}
	got, errOut := run(t, ExitReport, args...)
	for _, row := range rows {
		if row == "" || !strings.Contains(got, row) {
			t.Errorf("%q lacks %q", got, row)
		}
	}
	if !strings.Contains(errOut, "cpu.stat") {
		t.Errorf("the skipped file is not named: %q", errOut)
	}
	run(t, ExitError, append(args, "-f", "missing.yaml")...)
}

func TestSeveralInputsKeepTheLogsOfNodesApart(t *testing.T) {
	args := []string{"explain", "-o", "name"}
	for _, node := range []string{"n1", "n2"} {
		log := filepath.Join(t.TempDir(), "kernel.log")
		write(t, log, strings.ReplaceAll(ownFile(t, "dmesg.txt"), "[Thu Dec 31 09:14:11 2026]", "Dec 31 09:14:11 "+node+" kernel:"))
		args = append(args, "-f", log)
	}
	if got, _ := run(t, ExitReport, args...); got != "node/n1\nnode/n2\n" {
		t.Errorf("got %q", got)
	}
}

func TestSeveralInputsWithABundleGiveTheLast(t *testing.T) {
	pod := ownFiles + "pod.yaml"
	page := filepath.Join(t.TempDir(), "page.html")
	html, _ := run(t, ExitReport, "explain", "-f", ownFiles+"describe.txt", "-o", "html")
	write(t, page, html)
	for _, standalone := range []string{"demo/shop", page, cases.Path(t, "recordings/smt2-k612/bundle")} {
		for _, inputs := range [][2]string{{standalone, pod}, {pod, standalone}, {"missing.yaml", standalone}} {
			want, _ := run(t, ExitReport, "scan", "--from", inputs[1])
			got, errOut := run(t, ExitReport, "scan", "--from", inputs[0], "--from", inputs[1])
			got, dropped, _ := strings.Cut(got, "Incomplete: could not read")
			if strings.TrimSpace(got) != strings.TrimSpace(want) || !strings.Contains(dropped, inputs[0]) || strings.Count(errOut, "warning: ") != 1 {
				t.Errorf("%v: %s%s", inputs, errOut, firstDifference(want, got))
			}
		}
	}
}
