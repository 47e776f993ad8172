// Package apijson decodes API objects into their Go types as the API server does, which matches field names by case.
package apijson

import (
	jsonv1 "encoding/json"
	"encoding/json/v2"
)

var (
	options = json.JoinOptions(jsonv1.DefaultOptionsV1(), json.MatchCaseInsensitiveNames(false))
	// The errors of encoding/json take a pass of their own over the data.
	singlePass = json.JoinOptions(options, jsonv1.ReportErrorsWithLegacySemantics(false))
)

// Unmarshal decodes one object. Its type must have no field of type any, where an integer would become a float.
func Unmarshal[T any](data []byte, object *T) error {
	return json.Unmarshal(data, object, options)
}

// Decode is a faster [Unmarshal] for an object that is still the zero value.
func Decode[T any](data []byte, object *T) error {
	if json.Unmarshal(data, object, singlePass) == nil {
		return nil
	}
	*object = *new(T)
	return Unmarshal(data, object)
}
