package snapshot

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"mime/quotedprintable"
	"net/url"
	"strings"

	"golang.org/x/net/html"
)

// An HTML report embeds its bundle in a download link. A browser that saves the page rewrites its markup, and mail re-encodes it, so
// the page is parsed as markup, and only as far as the link.

// PageLink is the prefix of the download link's URL; the archive follows in base64.
const PageLink = "data:application/gzip;base64,"

// pageSniffBytes is how much of an input shows whether it is a page.
const pageSniffBytes = 512

// ErrNoBundleInPage is returned for any HTML file without an embedded bundle.
var ErrNoBundleInPage = errors.New("an HTML file without a bundle: it was not written by -o html, its bundle was left out or too large, or the file is truncated")

// isHTMLPage reports whether the input starts with markup, after any whitespace, or with the MIME header of a page
// that a browser saved as a single file.
func isHTMLPage(r *bufio.Reader) bool {
	start, _ := r.Peek(pageSniffBytes)
	start = bytes.TrimSpace(start)
	return bytes.HasPrefix(start, []byte("<")) || hasMIMEHeader(start)
}

func hasMIMEHeader(start []byte) bool {
	isMIME := bytes.HasPrefix(start, []byte("From: ")) || bytes.HasPrefix(start, []byte("MIME-Version: "))
	return isMIME && !bytes.Contains(start, []byte("multipart/mixed")) // as in the user data of a node
}

// readPage reads the bundle that an HTML report embeds in its download link.
func readPage(r io.Reader) (*Snapshot, error) {
	page, err := io.ReadAll(io.LimitReader(r, MaxFileBytes))
	if err != nil {
		return nil, err
	}
	r = bytes.NewReader(page)
	if hasMIMEHeader(page[:min(len(page), pageSniffBytes)]) {
		r = quotedprintable.NewReader(bufio.NewReaderSize(r, len(page)+1)) // it fails on a line that exceeds its buffer
	}
	link, found := findBundleLink(r)
	if !found {
		return nil, ErrNoBundleInPage
	}
	s, err := ReadArchive(base64.NewDecoder(base64.StdEncoding, strings.NewReader(link)))
	if _, ok := errors.AsType[base64.CorruptInputError](err); ok {
		err = fmt.Errorf("%w (%w)", ErrDamaged, err)
	}
	if err != nil {
		return nil, fmt.Errorf("the bundle in the page: %w", err)
	}
	return s, nil
}

// findBundleLink returns the base64 data of the first download link.
func findBundleLink(page io.Reader) (data string, found bool) {
	for tokens := html.NewTokenizer(page); tokens.Next() != html.ErrorToken; {
		tag, hasMore := tokens.TagName()
		for hasMore && string(tag) == "a" {
			var name, value []byte
			name, value, hasMore = tokens.TagAttr()
			if string(name) != "href" {
				continue
			}
			if data, found := strings.CutPrefix(withoutSpace(string(value)), PageLink); found {
				return data, true
			}
		}
	}
	return "", false
}

// withoutSpace removes the white space of a wrapped URL, which a browser may have percent-encoded.
func withoutSpace(link string) string {
	if unescaped, err := url.PathUnescape(link); err == nil {
		link = unescaped
	}
	return strings.Join(strings.Fields(link), "")
}
