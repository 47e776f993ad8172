package dump

import (
	"errors"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/input/objectstream"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

const (
	// sniffBytes are read to detect a file's format.
	sniffBytes = 8 << 10

	maxEntries       = 1_000_000
	maxUnpackedBytes = 16 << 30 // of an archive, including the files that are skipped
	maxPipedBytes    = 256 << 20
	maxXZDictionary  = 128 << 20 // twice that of xz -9

	// maxPrefix is how many folders may stand above a layout.
	maxPrefix = 3
	// maxDeepBytes bounds a manifest below that, which is held in memory.
	maxDeepBytes = 16 << 20
	// maxEagerTexts is how many of a folder's other texts are searched for a machine before a question needs one.
	maxEagerTexts = 200

	// Node files are held in memory. These leave room for the lists within a snapshot's limits.
	maxNodeFiles    = 150_000
	maxNodeBytes    = 384 << 20
	maxLogBytes     = 4 << 20 // the end of each log
	maxLogHosts     = 32
	maxJournalBytes = 1 << 30 // of a compressed log, unpacked
	maxSysinfos     = 256     // archives within a must-gather, of 64 MiB each

	// maxPasteBytes bounds a text that is searched for blocks. An issue on GitHub has at most 64 KiB.
	maxPasteBytes    = 4 << 20
	maxPasteBlocks   = 2_000
	maxDescribeBytes = 32 << 20
	maxWarnings      = 5
)

var (
	errTooManyEntries = fmt.Errorf("more than %d files and folders", maxEntries)
	errTooManyBytes   = fmt.Errorf("more than %d GiB when unpacked", maxUnpackedBytes>>30)
	errNodeBudget     = fmt.Errorf("more than %d node files or %d MiB of them", maxNodeFiles, maxNodeBytes>>20)
)

// sizeError is the error of a text or a piped archive that exceeds its limit in bytes.
type sizeError int64

func (e sizeError) Error() string { return fmt.Sprintf("larger than %d MiB", e>>20) }

// LimitAdvice says how to stay within the limit that an input exceeds. It returns "" for any other error.
func LimitAdvice(err error) string {
	isAnyOf := func(limits ...error) bool {
		return slices.ContainsFunc(limits, func(limit error) bool { return errors.Is(err, limit) })
	}
	switch {
	case errors.Is(err, ErrUnknown):
		return ""
	case errors.Is(err, objectstream.ErrItemTooLarge):
		return "leave that object out, or separate the documents with ---"
	case isAnyOf(snapshot.ErrFileTooLarge, sizeError(snapshot.MaxFileBytes)):
		return "pass a part of it, such as the end of a log: tail -c 60M FILE | kubectl noderes explain -f -"
	case errors.Is(err, sizeError(maxDescribeBytes)):
		return "describe fewer objects, or pass the output of kubectl get -o json"
	case isAnyOf(snapshot.ErrTooManyEntries, objectstream.ErrTooManyItems, objectstream.ErrTooLarge):
		return "save fewer objects, for example those of one namespace, or ask the cluster itself"
	case isAnyOf(errTooManyEntries, errTooManyBytes):
		return "pass only the folder that has the cluster's objects"
	}
	return ""
}
