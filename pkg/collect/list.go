package collect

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
	// maxObject bounds one of them; the API server takes 3 MiB, and holds half of it.
	maxObject = 4 << 20
	// maxValues bounds the values of what is decoded at once: an empty one of three
	// bytes may take a kilobyte.
	maxValues = 500_000
)

var (
	errNoList    = errors.New("the response is not a list")
	errEndless   = fmt.Errorf("the list has more than %d objects, or its pages repeat", maxListed)
	errTooDense  = fmt.Errorf("the response has an object of more than %d values", maxValues)
	errTooLarge  = fmt.Errorf("the response has an object of more than %d MiB", maxObject>>20)
	protobufMark = []byte("k8s\x00") // begins every answer in protobuf
)

// listed is one object of a list as it came, in JSON or protobuf. Its data are overwritten by the next page.
type listed struct {
	data     []byte
	protobuf bool
}

func (l listed) decode(object interface{ Unmarshal([]byte) error }) error {
	if l.protobuf {
		return object.Unmarshal(l.data)
	}
	return json.Unmarshal(l.data, object)
}

// each reads a list page by page, of one media type. One object is decoded at a
// time, and none once ctx is done: of a small answer there may be very many.
func (c *Client) each(ctx context.Context, path string, query url.Values, accept string, take func(listed) error) error {
	query = clone(query)
	if !query.Has("limit") {
		query.Set("limit", "500")
	}
	var page []byte // a page has several MB, so all share one buffer
	for n := 0; ; {
		data, err := c.getAs(ctx, path, query, accept, page)
		var status *statusError
		if errors.As(err, &status) && status.code == http.StatusGone && status.next != "" && status.next != query.Get("continue") && query.Has("continue") {
			query.Set("continue", status.next)
			continue
		}
		if err != nil {
			return err
		}
		page = data
		next, err := eachItem(data, func(l listed) error {
			switch n++; {
			case n > maxListed:
				return errEndless
			case len(l.data) > maxObject:
				return errTooLarge
			case ctx.Err() != nil:
				return ctx.Err()
			}
			if err := sparse(l.data); err != nil {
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

// sparse refuses what would take much more memory than its bytes once decoded.
func sparse(data []byte) error {
	if bytes.Count(data, []byte("{"))+bytes.Count(data, []byte(","))+bytes.Count(data, []byte{0}) > maxValues {
		return errTooDense
	}
	return nil
}

// eachItem takes one page of a list apart. Next is the token of the one after it.
func eachItem(page []byte, take func(listed) error) (next string, err error) {
	if enveloped, ok := bytes.CutPrefix(page, protobufMark); ok {
		var list []byte
		err := eachField(enveloped, func(number protowire.Number, field []byte) error {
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
		return "", errNoList
	}
	for d.More() {
		key, err := d.Token()
		if err != nil {
			return "", errNoList
		}
		switch key {
		case "metadata":
			var meta struct {
				Continue string `json:"continue"`
			}
			if d.Decode(&meta) != nil {
				return "", errNoList
			}
			next = meta.Continue
		case "items":
			if err := eachInJSON(d, take); err != nil {
				return "", err
			}
		default:
			if d.Decode(new(json.RawMessage)) != nil {
				return "", errNoList
			}
		}
	}
	if _, err := d.Token(); err != nil {
		return "", errNoList
	}
	return next, nil
}

func eachInJSON(d *json.Decoder, take func(listed) error) error {
	switch begin, err := d.Token(); {
	case err == nil && begin == nil:
		return nil
	case err != nil || begin != json.Delim('['):
		return errNoList
	}
	for d.More() {
		var raw json.RawMessage
		if d.Decode(&raw) != nil {
			return errNoList
		}
		if err := take(listed{data: raw}); err != nil {
			return err
		}
	}
	if _, err := d.Token(); err != nil {
		return errNoList
	}
	return nil
}

// eachInProtobuf reads a list's two fields: 1 is its metadata, 2 an item.
func eachInProtobuf(list []byte, take func(listed) error) (next string, err error) {
	err = eachField(list, func(number protowire.Number, field []byte) error {
		switch number {
		case 1:
			var meta metav1.ListMeta
			if meta.Unmarshal(field) != nil {
				return errNoList
			}
			next = meta.Continue
			return nil
		case 2:
			return take(listed{field, true})
		}
		return errNoList
	})
	if err != nil {
		return "", err
	}
	return next, nil
}

// eachField takes a message apart, and gives those fields that are messages or texts
// themselves. It copies none: a page has several MB.
func eachField(message []byte, take func(number protowire.Number, field []byte) error) error {
	for len(message) > 0 {
		number, kind, n := protowire.ConsumeTag(message)
		if n < 0 {
			return errNoList
		}
		message = message[n:]
		if n = protowire.ConsumeFieldValue(number, kind, message); n < 0 {
			return errNoList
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
