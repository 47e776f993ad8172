package apiclient

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"google.golang.org/protobuf/encoding/protowire"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	// maxListed bounds the objects of one list: several times the pods that a cluster
	// may have.
	maxListed = 500_000
	// MaxObject bounds one of them; the API server takes 3 MiB, and holds half of it.
	MaxObject = 4 << 20
	// maxValues bounds the values of what is decoded at once: an empty one of three
	// bytes may take a kilobyte.
	maxValues = 500_000
)

var (
	ErrNoList    = errors.New("the response is not a list")
	errEndless   = fmt.Errorf("the list has more than %d objects, or its pages repeat", maxListed)
	errTooDense  = fmt.Errorf("the response has an object of more than %d values", maxValues)
	errTooLarge  = fmt.Errorf("the response has an object of more than %d MiB", MaxObject>>20)
	protobufMark = []byte("k8s\x00") // begins every answer in protobuf
)

// ErrStop ends [Client.Each] without an error, if its callback returns it.
var ErrStop = errors.New("the rest of the list is not needed")

// ListItem is one object of a list as it came, in JSON or protobuf. Its data are overwritten by the next page.
type ListItem struct {
	Data     []byte
	Protobuf bool
}

func (l ListItem) Decode(object interface{ Unmarshal([]byte) error }) error {
	if l.Protobuf {
		return object.Unmarshal(l.Data)
	}
	return json.Unmarshal(l.Data, object)
}

// Each reads a list page by page, of one media type. One object is decoded at a
// time, and none once ctx is done: of a small answer there may be very many.
func (c *Client) Each(ctx context.Context, path string, query url.Values, accept string, take func(ListItem) error) error {
	if err := c.each(ctx, path, query, accept, take); !errors.Is(err, ErrStop) {
		return observed(ctx, path, err)
	}
	return nil
}

func (c *Client) each(ctx context.Context, path string, query url.Values, accept string, take func(ListItem) error) error {
	query = query.Clone()
	if query == nil {
		query = url.Values{}
	}
	if !query.Has("limit") {
		query.Set("limit", "500")
	}
	var page []byte // a page has several MB, so all share one buffer
	for n := 0; ; {
		data, err := c.get(ctx, path, query, accept, page)
		var status *StatusError
		if errors.As(err, &status) && status.Code == http.StatusGone && status.next != "" && status.next != query.Get("continue") && query.Has("continue") {
			query.Set("continue", status.next)
			continue
		}
		if err != nil {
			return err
		}
		page = data
		next, err := EachItem(data, func(l ListItem) error {
			switch n++; {
			case n > maxListed:
				return errEndless
			case len(l.Data) > MaxObject:
				return errTooLarge
			case ctx.Err() != nil:
				return ctx.Err()
			}
			if err := Sparse(l.Data); err != nil {
				return err
			}
			return take(l)
		})
		switch {
		case err != nil:
			return err
		case next == "":
			return nil
		case next == query.Get("continue"):
			return errEndless
		}
		query.Set("continue", next)
		query.Del("resourceVersion") // the token names it
	}
}

// Sparse refuses what would take much more memory than its bytes once decoded.
func Sparse(data []byte) error {
	if bytes.Count(data, []byte("{"))+bytes.Count(data, []byte(","))+bytes.Count(data, []byte{0}) > maxValues {
		return errTooDense
	}
	return nil
}

// EachItem takes one page of a list apart. Next is the token of the one after it.
func EachItem(page []byte, take func(ListItem) error) (next string, err error) {
	if enveloped, ok := bytes.CutPrefix(page, protobufMark); ok {
		var list []byte
		err := EachField(enveloped, func(number protowire.Number, field []byte) error {
			if number == 2 { // runtime.Unknown.Raw
				list = field
			}
			return nil
		})
		if err != nil {
			return "", err
		}
		return eachInProtobuf(list, take)
	}
	d := json.NewDecoder(bytes.NewReader(page))
	if begin, err := d.Token(); err != nil || begin != json.Delim('{') {
		return "", ErrNoList
	}
	for d.More() {
		key, err := d.Token()
		if err != nil {
			return "", ErrNoList
		}
		switch key {
		case "metadata":
			var meta struct {
				Continue string `json:"continue"`
			}
			if d.Decode(&meta) != nil {
				return "", ErrNoList
			}
			next = meta.Continue
		case "items":
			if err := eachInJSON(d, take); err != nil {
				return "", err
			}
		default:
			if d.Decode(new(json.RawMessage)) != nil {
				return "", ErrNoList
			}
		}
	}
	if _, err := d.Token(); err != nil {
		return "", ErrNoList
	}
	return next, nil
}

func eachInJSON(d *json.Decoder, take func(ListItem) error) error {
	switch begin, err := d.Token(); {
	case err == nil && begin == nil:
		return nil
	case err != nil || begin != json.Delim('['):
		return ErrNoList
	}
	for d.More() {
		var raw json.RawMessage
		if d.Decode(&raw) != nil {
			return ErrNoList
		}
		if err := take(ListItem{Data: raw}); err != nil {
			return err
		}
	}
	if _, err := d.Token(); err != nil {
		return ErrNoList
	}
	return nil
}

// eachInProtobuf reads a list's two fields: 1 is its metadata, 2 an item.
func eachInProtobuf(list []byte, take func(ListItem) error) (next string, err error) {
	err = EachField(list, func(number protowire.Number, field []byte) error {
		switch number {
		case 1:
			var meta metav1.ListMeta
			if meta.Unmarshal(field) != nil {
				return ErrNoList
			}
			next = meta.Continue
			return nil
		case 2:
			return take(ListItem{field, true})
		}
		return ErrNoList
	})
	if err != nil {
		return "", err
	}
	return next, nil
}

// EachField takes a message apart, and gives those fields that are messages or texts
// themselves. It copies none: a page has several MB.
func EachField(message []byte, take func(number protowire.Number, field []byte) error) error {
	for len(message) > 0 {
		number, kind, n := protowire.ConsumeTag(message)
		if n < 0 {
			return ErrNoList
		}
		message = message[n:]
		if n = protowire.ConsumeFieldValue(number, kind, message); n < 0 {
			return ErrNoList
		}
		if kind == protowire.BytesType {
			field, _ := protowire.ConsumeBytes(message)
			if err := take(number, field); err != nil {
				return err
			}
		}
		message = message[n:]
	}
	return nil
}

// Protobuf is asked for where there may be tens of thousands of objects: it is
// smaller than JSON, and read in a fraction of the time. It drops fields that
// are newer than our types, so the subjects themselves are read as JSON.
const Protobuf = "application/vnd.kubernetes.protobuf,application/json;q=0.9"
