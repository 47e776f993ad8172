package main

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// dropFromPageCache makes a program load as an installed one does. Of a file that was just written, Linux maps about 14 MB more.
func dropFromPageCache(program string) error {
	file, err := os.Open(program)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED), file.Close())
}
