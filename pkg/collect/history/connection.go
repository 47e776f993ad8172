package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
)

const (
	// firstProofs is how often a new connection asks for its period, because each request can reach another replica.
	firstProofs = 4
	// maxAsks is how often a query is sent until a replica with the whole history answers it.
	maxAsks = 24
	// stepTolerance is by how many steps two replicas that scrape alike can differ.
	stepTolerance = 1
)

// Connection is a server that may have this cluster's history. Each of its responses has the longest period that any of them has shown.
type Connection struct {
	// Name is the display name of the server.
	Name string
	// Match selects this cluster. It includes the user's matchers.
	Match []string
	// HasOurs is set if the server has a present pod. Otherwise no pod could be expected there.
	HasOurs bool

	server Server
	// proof has no expression if the server cannot evaluate one.
	proof prometheus.Proof

	mu sync.Mutex
	// steps is the longest period that a response has proved.
	steps int
	// isUneven is set once responses have proved different periods.
	isUneven bool
	// lessons counts the responses that have put earlier ones in doubt.
	lessons int
}

// Connect checks that a server has the pods of this cluster, and measures how much of the period it has.
func Connect(ctx context.Context, server Server, cluster Cluster) (*Connection, error) {
	seen, err := cluster.identify(ctx, server)
	if err != nil {
		return nil, err
	}
	c := &Connection{Name: server.Name, Match: seen.match, HasOurs: seen.hasOurs, server: server}
	proofs := cluster.proofsFor(seen)
	steps, err := evaluateProofs(ctx, server, proofs, cluster.Until)
	if isUnsupported(err) && !isTooLarge(err) { // such a store is a managed one, whose replicas agree
		return c, nil
	}
	if err != nil {
		return nil, err
	}
	c.steps = slices.Max(steps)
	c.proof = proofs[slices.Index(steps, c.steps)]
	again, err := evaluateProofs(ctx, server, slices.Repeat([]prometheus.Proof{c.proof}, firstProofs-1), cluster.Until)
	if err != nil {
		return nil, err
	}
	for _, count := range again {
		c.accepts(count)
	}
	return c, nil
}

// evaluateProofs returns the steps that each proof shows.
func evaluateProofs(ctx context.Context, server Server, proofs []prometheus.Proof, until time.Time) ([]int, error) {
	steps := make([]int, len(proofs))
	errs := make([]error, len(proofs))
	var asking sync.WaitGroup
	for i, proof := range proofs {
		asking.Go(func() {
			var data []byte
			data, errs[i] = queryRange(ctx, server, atMoment(proof.Expression, until))
			_, steps[i], _ = prometheus.CutProof(data)
		})
	}
	asking.Wait()
	return steps, cmp.Or(errs...)
}

// HasWholePeriod reports whether no other server can have a longer history of this cluster.
func (c *Connection) HasWholePeriod() bool {
	return c.HasOurs && c.proof.Steps > 0 && c.steps >= c.proof.Steps-stepTolerance
}

// IsBetterThan reports whether c has this cluster's pods and other does not, or else whether it has a longer history.
func (c *Connection) IsBetterThan(other *Connection) bool {
	if c.HasOurs != other.HasOurs {
		return c.HasOurs
	}
	return c.steps > other.steps+stepTolerance
}

// Use calls read with the server. It starts again if the responses show meanwhile that earlier ones came from a replica with less history.
func Use[T any](c *Connection, read func(Server) (T, error)) (result T, err error) {
	const maxReads = 3
	for range maxReads {
		before := c.lessonCount()
		result, err = read(Server{Name: c.Name, Get: c.get})
		if c.lessonCount() == before {
			return result, err
		}
	}
	var none T
	return none, errUnproven
}

func (c *Connection) lessonCount() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lessons
}

var errUnproven = errors.New("its responses cover different periods, as those of unequal replicas do: pass the address of one replica as --prometheus")

// get sends a range query with the proof until a response proves the longest period.
func (c *Connection) get(ctx context.Context, path string, form url.Values) ([]byte, error) {
	c.mu.Lock()
	isUneven := c.isUneven
	c.mu.Unlock()
	switch {
	case path != queryRangePath && isUneven: // only a range query can prove its period
		return nil, &StatusError{Code: http.StatusNotImplemented}
	case path != queryRangePath || c.proof.Expression == "":
		return c.server.Get(ctx, path, form)
	}
	form = form.Clone()
	form.Set("query", c.proof.AddTo(form.Get("query")))
	for range maxAsks {
		data, err := c.server.Get(ctx, path, form)
		if err != nil {
			return nil, err
		}
		if rest, steps, isWhole := prometheus.CutProof(data); !isWhole || c.accepts(steps) {
			return rest, nil
		}
	}
	return nil, fmt.Errorf("after %d tries, %w", maxAsks, errUnproven)
}

// accepts reports whether a response that proves so many steps has the longest known period, and learns from it.
func (c *Connection) accepts(steps int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	isLonger := steps > c.steps+stepTolerance
	isShorter := steps < c.steps-stepTolerance
	if isLonger || (isShorter && !c.isUneven) {
		c.steps = max(c.steps, steps)
		c.isUneven = true
		c.lessons++
	}
	return !isShorter
}
