package memsize

// FormatRate formats bytes per second as "8Mi/s", or per minute below 1Mi/s.
func FormatRate(perSecond float64) string {
	per := "/s"
	bytes := uint64(min(max(perSecond, 0), maxBytes/60))
	if bytes < Mi {
		per = "/min"
		bytes = bytes * 60
	}
	if bytes < Mi {
		return FormatSize(bytes&^1023) + per // rounded down to whole Ki
	}
	return FormatSize((bytes+Mi/2)&^(Mi-1)) + per // rounded to the nearest Mi
}
