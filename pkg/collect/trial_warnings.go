package collect

import (
	"context"
	"net/http"

	utilnet "k8s.io/apimachinery/pkg/util/net"

	"github.com/noderes/kubectl-noderes/pkg/internal/input/mask"
)

// warningLog has the Warning headers of one dry run's response.
type warningLog []string

type warningLogKey struct{}

// attachTo returns a context whose write requests record their warnings in the log.
func (l *warningLog) attachTo(ctx context.Context) context.Context {
	return context.WithValue(ctx, warningLogKey{}, l)
}

// recordWarnings stores the masked Warning headers of a write request's response in the context's warningLog, if it has one.
func recordWarnings(ctx context.Context, method string, resp *http.Response) {
	const maxWarnings = 10
	log, ok := ctx.Value(warningLogKey{}).(*warningLog)
	if !ok || method == http.MethodGet {
		return
	}
	headers, _ := utilnet.ParseWarningHeaders(resp.Header.Values("Warning")) // kubectl ignores a malformed one too
	*log = nil
	for _, h := range headers[:min(len(headers), maxWarnings)] {
		*log = append(*log, mask.Message(h.Text, mask.MaxMessageBytes))
	}
}
