package program

import (
	"path"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// Files is what a program keeps on disk.
type Files string

const (
	// Data cannot be made again.
	Data Files = "Data"
	// DataLogs are data that the program calls logs.
	DataLogs Files = "DataLogs"
	// Cache can be made again.
	Cache Files = "Cache"
)

// AreData reports whether deleting the files loses data.
func (f Files) AreData() bool { return f == Data || f == DataLogs }

// otherDatabases have no row, because none of their settings is known, and a directory whose name does not show that it holds data.
var otherDatabases = []string{"chroma", "couchbase", "couchbase/server", "graphdb", "milvus", "orientdb", "qdrant", "scylla", "weaviate", "yugabyte"}

var (
	// ownDatabase matches the name of a team's own image, such as orders-db.
	ownDatabase = lazyregexp.New(`(?:^|[-_])db$`)
	// databaseTask matches the name of an image that only works on a database, such as migrate-db.
	databaseTask = lazyregexp.New(`(?:^|[-_])(?:init|migrat|seed|dump|backup|restore|sync|wait)`)
)

// FilesOf returns what the program of an image keeps on disk, or "" if that is not known.
func FilesOf(image string) Files {
	if row, _ := OfImage(image); row.Name != "" && !row.Language {
		return row.Keeps
	}
	repository, _ := SplitImage(image)
	name := path.Base(repository)
	isOwnDatabase := ownDatabase().MatchString(name) && !databaseTask().MatchString(name)
	if isOwnDatabase || hasEnd(repository, otherDatabases) {
		return Data
	}
	return ""
}
