// Package render turns a report into text, JSON, YAML or whatever a JSONPath
// template picks. It decides nothing and reads nothing but the report: what a
// report does not say, no output says.
//
// Pass the reports of package diagnose to [Answer] for the default screen, or to [Text] for that of -o wide. A scan has [ScanTable],
// and a plan [Plan]. The zero [Style] gives ASCII without colors. For programs, use [JSON], [YAML] or [JSONPath].
//
// Much of a report was read from nodes and API objects, so every output is
// safe to show on a terminal: no control, bidirectional or invisible
// formatting character leaves this package as itself.
package render
