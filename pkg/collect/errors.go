package collect

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"k8s.io/apimachinery/pkg/api/validate/content"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

func (c *collector) gap(path string, err error, right string) {
	reason, detail := reasonOf(err, right)
	c.builder.Gap(snapshot.Gap{Path: path, Reason: reason, Detail: detail})
}

func (c *collector) fail(subject string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failed[subject] = err
}

// subjectError explains a failed request for an object that the user named, or for a list. notFound is the message for a 404.
func subjectError(err error, notFound, right string) error {
	switch {
	case notFound != "" && hasStatus(err, http.StatusNotFound):
		return errors.New(notFound)
	case hasStatus(err, http.StatusForbidden):
		return fmt.Errorf("%w (needed: %s)", err, right)
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("timed out (request: %s; %s)", right, seeTimeout)
	case hasAnyStatus(err) && !refuses(err):
		return fmt.Errorf("%w (request: %s); try again", err, right)
	}
	return err
}

func hasAnyStatus(err error) bool {
	var status *statusError
	return errors.As(err, &status)
}

// segments rejects names that would change the path of a request.
func segments(names ...string) error {
	for _, name := range names {
		if wrong := content.IsPathSegmentName(name); name == "" || len(wrong) > 0 {
			return fmt.Errorf("%q is not a valid object name: %s", name, strings.Join(wrong, ", "))
		}
	}
	return nil
}
