package snapshot

import (
	"bytes"
	"compress/flate"
	"io"
	"slices"
)

// A Builder compresses files in this size range: kubelet metrics and lists are repetitive, and are most of a large snapshot. A
// larger file would take too long.
const (
	deflateFrom = 16 << 10
	deflateTo   = 32 << 20
)

// deflater reuses the compressor, whose tables are larger than most files.
type deflater struct {
	w   *flate.Writer
	out bytes.Buffer
}

// deflate returns a compressed copy of data. It cannot fail: the level is valid, and the output is in memory.
func (d *deflater) deflate(data []byte) []byte {
	d.out.Reset()
	if d.w == nil {
		d.w, _ = flate.NewWriter(nil, flate.BestSpeed)
	}
	d.w.Reset(&d.out)
	_, _ = d.w.Write(data)
	_ = d.w.Close()
	return slices.Clone(d.out.Bytes())
}

// inflate decompresses data whose uncompressed length is size.
func inflate(deflated []byte, size int) ([]byte, error) {
	data := make([]byte, size)
	_, err := io.ReadFull(flate.NewReader(bytes.NewReader(deflated)), data)
	return data, err
}
