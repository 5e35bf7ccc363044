package s3_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"grange/internal/s3"
)

func TestADocumentForWhichThereIsNoMemoryIsToldToComeLater(t *testing.T) {
	for length, want := range map[int]expect{600_000: {status: 503, code: "SlowDown"}, 400_000: {status: 200}} {
		// one each: memory comes back a moment after the answer
		w := newWorld(t, func(o *s3.Options) { o.DocumentMemory = 1 << 20 })
		w.newBucket("box")
		document := "<Delete><!--" + strings.Repeat("x", length) + "--><Object><Key>k</Key></Object></Delete>"
		want.check(t, w.do(query{
			method: "POST", path: "/box?delete", body: document,
			header: map[string]string{"Content-MD5": md5Text(document)},
		}))
	}
}

func TestAFormMayNotHideMuchInItsHeaders(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	var body bytes.Buffer
	body.WriteString("--b\r\n")
	for i := range 10_000 {
		fmt.Fprintf(&body, "x-%d: %s\r\n", i, strings.Repeat("a", 100))
	}
	r := w.do(query{
		method: "POST", path: "/box", key: "-", body: body.String(),
		header: map[string]string{"Content-Type": "multipart/form-data; boundary=b"},
	})
	expect{status: 400, code: "MaxPostPreDataLengthExceeded"}.check(t, r)
}

func TestADocumentMayNotHaveEndlessElements(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	for name, filling := range map[string]string{"elements": strings.Repeat("<a/>", 400_000), "attributes": "<a " +
		strings.Repeat("b='' ", 200_000) + "/>"} {
		t.Run(name, func(t *testing.T) {
			document := "<Delete>" + filling + "<Object><Key>k</Key></Object></Delete>"
			r := w.do(query{
				method: "POST", path: "/box?delete", body: document,
				header: map[string]string{"Content-MD5": md5Text(document)},
			})
			expect{status: 400, code: "MalformedXML"}.check(t, r)
		})
	}
}
