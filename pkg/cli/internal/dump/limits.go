package dump

import "fmt"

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
