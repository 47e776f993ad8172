package cgroup

import "fmt"

// A value that the kernel would reject is from a damaged or edited file. It is an error, so that it becomes a gap and proves nothing.

// valueRange is the values that a file can hold, including both ends.
type valueRange struct{ low, high uint64 }

const maxQuotaUsec = 1<<44 - 1 // MAX_BW in kernel/sched/sched.h

var (
	periodRange = valueRange{1_000, 1_000_000} // 1 ms to 1 s
	quotaRange  = valueRange{1_000, maxQuotaUsec}
	burstRange  = valueRange{0, maxQuotaUsec}
	weightRange = valueRange{0, maxWeight} // 0 while cpu.idle is 1
	flagRange   = valueRange{0, 1}
	pidsRange   = valueRange{0, 1 << 22}   // PID_MAX_LIMIT
	bytesRange  = valueRange{0, 1<<63 - 1} // PAGE_COUNTER_MAX pages
)

func (r valueRange) check(value uint64) error {
	if value < r.low || value > r.high {
		return fmt.Errorf("outside the kernel's range of %d to %d", r.low, r.high)
	}
	return nil
}

// parseField parses one numeric field of a cgroup file and checks that it is in the range.
func (r valueRange) parseField(text string) (uint64, error) {
	value, err := positive(text)
	if err != nil {
		return 0, err
	}
	return value, r.check(value)
}

// parseFile parses a cgroup file that holds one number and checks that it is in the range.
func (r valueRange) parseFile(data []byte) (uint64, error) {
	value, err := parseValue(data)
	if err != nil {
		return 0, err
	}
	if err := r.check(value); err != nil {
		return 0, badText(1, fmt.Sprint(value), err.Error())
	}
	return value, nil
}

// parseLimitFile parses a cgroup file that holds one number or "max" and checks that it is in the range.
func (r valueRange) parseLimitFile(data []byte) (Limit, error) {
	limit, err := parseLimit(data)
	if err != nil {
		return Limit{}, err
	}
	if err := r.check(limit.Bytes); err != nil {
		return Limit{}, badText(1, limit.String(), err.Error())
	}
	return limit, nil
}
