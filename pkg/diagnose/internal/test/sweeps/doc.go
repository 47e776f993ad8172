// Package sweeps checks properties that every answer of package diagnose must have, on all recorded cases and their variants.
package sweeps
