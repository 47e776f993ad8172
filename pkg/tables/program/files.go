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

// otherDatabases have no row, because none of their settings is known. A name that only ends in "db", such as imdb or gdb, proves nothing.
var otherDatabases = []string{
	"arangodb", "chroma", "couchbase", "couchbase/server", "couchdb", "cratedb", "foundationdb", "graphdb", "greptimedb", "immudb",
	"influxdb", "influxdb3-core", "influxdb3-enterprise", "iotdb", "meilisearch", "milvus", "orientdb", "paradedb", "pgvector", "qdrant", "questdb",
	"ravendb", "rethinkdb", "scylla", "surrealdb", "typedb", "typesense", "weaviate", "yugabyte",
}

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
