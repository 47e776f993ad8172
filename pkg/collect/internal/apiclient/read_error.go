package apiclient

import (
	"context"
	"errors"
	"sync/atomic"
)

// ReadError is the error of a failed Get, GetAs, GetText or Each. It has the text of its cause.
type ReadError struct {
	// Path is that of the request.
	Path  string
	cause error
	// isAccounted is set by [Account].
	isAccounted atomic.Bool
}

func (e *ReadError) Error() string { return e.cause.Error() }
func (e *ReadError) Unwrap() error { return e.cause }

// IsAccounted reports whether [Account] was called with the error.
func (e *ReadError) IsAccounted() bool { return e.isAccounted.Load() }

// Account marks a failed read as accounted for: it has a gap or is an error of the run, or another read has taken its place.
func Account(err error) {
	if read := (*ReadError)(nil); errors.As(err, &read) {
		read.isAccounted.Store(true)
	}
}

type observerKey struct{}

// WithObserver returns a context whose failed reads are passed to observe, whatever their callers do with the error.
func WithObserver(ctx context.Context, observe func(*ReadError)) context.Context {
	return context.WithValue(ctx, observerKey{}, observe)
}

// WithoutObserver returns a context for reads on which no answer depends, such as those for the hint in an error message.
func WithoutObserver(ctx context.Context) context.Context { return WithObserver(ctx, nil) }

// Observe passes the error of a read to the observer of ctx. Use it to share the result of a read that had another context.
func Observe(ctx context.Context, err error) {
	observe, _ := ctx.Value(observerKey{}).(func(*ReadError))
	if read := (*ReadError)(nil); observe != nil && errors.As(err, &read) {
		observe(read)
	}
}

// observed returns the result of a read as a [ReadError] that the observer has seen, or nil if the read succeeded.
func observed(ctx context.Context, path string, err error) error {
	if err == nil {
		return nil
	}
	read := &ReadError{Path: path, cause: err}
	Observe(ctx, read)
	return read
}
