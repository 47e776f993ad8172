//go:build linux

package main

import (
	"errors"
	"fmt"
	"math"
	"os/exec"
	"strings"
)

const (
	otherFiles     = 50_000
	fewManifests   = 200
	maxOthersShare = 2
)

// writeOtherFiles adds source code, documents and pictures, from one to eight folders deep.
func (s scan) writeOtherFiles() (err error) {
	const (
		perFolder = 25
		maxDepth  = 8
	)
	extensions := []string{".go", ".ts", ".md", ".txt", ".png"}
	for i := 0; i < otherFiles && err == nil; i++ {
		folder := i / perFolder
		err = s.write(fmt.Sprintf("%spart-%d/file-%d%s", strings.Repeat("src/", folder%maxDepth), folder, i, extensions[i%len(extensions)]), "text")
	}
	return err
}

// compareAmongOthers compares the scan of a repository with that of its manifests alone, plus the time that find takes to list it.
func compareAmongOthers(s scan) error {
	alone := cost{math.Inf(1), math.Inf(1)}
	among := alone
	listing := math.Inf(1)
	errs := []error{s.writeManifests()}
	for range rounds {
		errs = append(errs, s.run().measure(&alone))
	}
	errs = append(errs, s.writeOtherFiles())
	for range rounds {
		find := exec.Command("find", s.folder)
		if err := errors.Join(append(errs, s.run().measure(&among), find.Run())...); err != nil {
			return err
		}
		listing = min(listing, (find.ProcessState.UserTime() + find.ProcessState.SystemTime()).Seconds())
	}
	ratio := among.cpu / (alone.cpu + listing)
	fmt.Printf("among %d other files: %.2f times the CPU time of the manifests alone plus find\n", otherFiles, ratio)
	if ratio > maxOthersShare {
		return fmt.Errorf("among other files: the bound is %d times", maxOthersShare)
	}
	return nil
}
