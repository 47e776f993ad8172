// Package apiclient sends requests to one API server. It owns the retries, the timeouts, the limits on responses and the wording of
// failures. It does not know what is read, or why.
package apiclient
