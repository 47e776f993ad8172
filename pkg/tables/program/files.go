package program

import (
	"path"
	"slices"
	"strings"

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

var (
	// databaseWord matches a word that ends in "db", as in influxdb3-core, couchdb and orders-db.
	databaseWord = lazyregexp.New(`db[0-9]*$`)
	// taskWord matches the names of images that only work on a database.
	taskWord = lazyregexp.New(`^(?:init|migrat|seed|dump|restore|sync|wait|api$|cli$|web$)`)
	// otherDatabases have no row, because none of their settings is known.
	otherDatabases = []string{
		"chroma", "couchbase", "couchbase/server", "meilisearch", "milvus", "pgvector", "qdrant", "scylla", "typesense", "weaviate", "yugabyte",
	}
)

// FilesOf returns what the program of an image keeps on disk. Without a row, it judges by the image's name.
func FilesOf(image string) Files {
	row, _ := OfImage(image)
	if row.Name != "" && !row.Language {
		return row.Keeps
	}
	repository, _ := SplitImage(image)
	name := strings.ToLower(path.Base(repository))
	words := strings.FieldsFunc(name, func(r rune) bool { return r == '-' || r == '_' })
	isAccessory := accessory().MatchString(name) || slices.ContainsFunc(words, taskWord().MatchString)
	if hasEnd(repository, otherDatabases) || (slices.ContainsFunc(words, databaseWord().MatchString) && !isAccessory) {
		return Data
	}
	return ""
}
