package kernlog

import (
	"bytes"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// memInfoKeys are the counts of pages that are kept of the dump behind "Mem-Info:" (mm/show_mem.c).
var memInfoKeys = []string{"active_anon", "inactive_anon", "active_file", "inactive_file", "unevictable", "slab_reclaimable", "slab_unreclaimable", "mapped", "shmem", "pagetables", "free"}

// parseMemInfo parses a line of the kernel's Mem-Info dump, or the page allocation failure that caused the dump. It reports whether it
// consumed the line.
func (p *parser) parseMemInfo(number int, h *head, text []byte) bool {
	inReport := p.open != nil && !p.open.guessed
	text = bytes.TrimLeft(text, " ")
	if bytes.HasPrefix(text, []byte("Node ")) {
		pages, isHuge := parseNumberAfter(text, " hugepages_total=")
		if size, ok := parseNumberAfter(text, " hugepages_size="); isHuge && ok && inReport {
			const maxFactor = 1 << 24 // keeps the product from overflowing
			p.open.HugeKB += min(pages, maxFactor) * min(size, maxFactor)
		}
		p.noteExhaustedZone(number, h, text)
		return isHuge
	}
	if isLargeAllocationFailure(text) {
		p.addNote(NoLargeBlock, number, h, text)
		return true
	}
	if key, _, ok := bytes.Cut(text, []byte(":")); !inReport || !ok || !slices.Contains(memInfoKeys, string(key)) {
		return false
	}
	p.addPageCounts(text)
	return true
}

// noteExhaustedZone adds a note if the line describes a large memory zone that is full, unless another zone had room at that time. A large
// zone with room removes all such notes.
func (p *parser) noteExhaustedZone(number int, h *head, text []byte) {
	full, large := zoneExhausted(text)
	if !large {
		return
	}
	otherZoneHasRoom := p.zoneHasRoom != nil && within(*p.zoneHasRoom, p.stampOf(h), groupGap)
	switch {
	case otherZoneHasRoom:
		return
	case full:
		p.addNote(ZoneUsedUp, number, h, text)
	case !bytes.Contains(text, []byte(" DMA32 ")): // DMA32 is reserved against allocations that can use other zones
		p.zoneHasRoom = new(p.stampOf(h))
		p.log.Notes = slices.DeleteFunc(p.log.Notes, func(n Note) bool { return n.Kind == ZoneUsedUp })
	}
}

// isLargeAllocationFailure reports whether a line says that a blocking allocation of an order above 3 failed. Up to order 3 the kernel
// retries until it OOM-kills. Atomic callers, such as network drivers, retry by themselves.
func isLargeAllocationFailure(text []byte) bool {
	const costly = 3
	order, ok := parseNumberAfter(text, "page allocation failure: order:")
	return ok && order > costly && blockingAllocMode().Match(text)
}

// addPageCounts adds the counts of a Mem-Info line, such as "active_anon:512", to the open report. It keeps the first value of each key.
func (p *parser) addPageCounts(text []byte) {
	// Syslog writes the line ends within one message as #012.
	for field := range bytes.FieldsSeq(bytes.ReplaceAll(text, []byte("#012"), []byte(" "))) {
		key, digits, _ := bytes.Cut(field, []byte(":"))
		i := slices.Index(memInfoKeys, string(key))
		_, known := p.open.MemInfo.Get(string(key))
		if pages, ok := parseUint(digits); ok && i >= 0 && !known {
			p.open.MemInfo = append(p.open.MemInfo, Stat{memInfoKeys[i], pages})
		}
	}
}

// blockingAllocMode matches the allocation modes that can block, by name or as old kernels print GFP_KERNEL.
var blockingAllocMode = lazyregexp.New(`GFP_(?:KERNEL|NOFS|NOIO|USER|HIGHUSER)|mode:0x[0-9a-f]*[cd]0$`)

// zoneExhausted parses the Mem-Info line of a memory zone. full is true if the zone is below its high watermark with less than 1% in page
// cache, and large is true if it has more than 256 MiB.
func zoneExhausted(text []byte) (full, large bool) {
	const largeZoneKB = 256 << 10
	var kb [5]uint64
	for i, key := range [...]string{" free:", " high:", " active_file:", " inactive_file:", " managed:"} {
		var ok bool
		kb[i], ok = parseNumberAfter(text, key)
		if !ok {
			return false, false
		}
	}
	free := kb[0]
	high := kb[1]
	cache := kb[2] + kb[3]
	all := kb[4]
	return free < high && cache < all/100, all > largeZoneKB
}

// parseNumberAfter returns the decimal number that follows the first occurrence of key in text.
func parseNumberAfter(text []byte, key string) (uint64, bool) {
	_, rest, ok := bytes.Cut(text, []byte(key))
	if !ok {
		return 0, false
	}
	return parseUint(rest[:len(rest)-len(bytes.TrimLeft(rest, "0123456789"))])
}
