package check

import (
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// JoinFirstFew lists up to six names and counts the rest. It returns "none" for an empty list.
func JoinFirstFew(names []string) string {
	const maxNames = 6
	if len(names) == 0 {
		return "none"
	}
	return screen.JoinFirst(names, maxNames)
}

// FormatDuration formats a duration to the second, without trailing zero units.
func FormatDuration(d time.Duration) string {
	text := d.Round(time.Second).String()
	if rest, ok := strings.CutSuffix(text, "m0s"); ok {
		text = rest + "m"
	}
	if rest, ok := strings.CutSuffix(text, "h0m"); ok {
		text = rest + "h"
	}
	return text
}

// FormatMonthlyCost converts an hourly cost to whole dollars a month, such as "$1,234/month". It drops the sign.
func FormatMonthlyCost(hourly float64) string {
	digits := strconv.FormatFloat(math.Abs(hourly)*report.HoursPerMonth, 'f', 0, 64)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return "$" + digits + "/month"
}
