package collect

import (
	"maps"
	"sync"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
)

// subjectErrors records why objects that the user named could not be read. It is safe for concurrent use.
type subjectErrors struct {
	mu     sync.Mutex
	byName map[string]error
}

func newSubjectErrors() *subjectErrors { return &subjectErrors{byName: map[string]error{}} }

func (s *subjectErrors) record(subject string, err error) {
	apiclient.Account(err)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byName[subject] = err
}

// errorFor returns the error of a subject, or nil.
func (s *subjectErrors) errorFor(subject string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byName[subject]
}

func (s *subjectErrors) all() map[string]error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.byName)
}
