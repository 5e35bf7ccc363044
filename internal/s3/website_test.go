package s3_test

import "testing"

func TestWebsiteFromPutToDelete(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	expect{status: 404, code: "NoSuchWebsiteConfiguration"}.check(t, w.getObject("/box?website"))
	for name, c := range map[string]struct{ body, code string }{
		"no document": {"", "MissingRequestBodyError"},
		"no index":    {"<WebsiteConfiguration/>", "InvalidArgument"},
		"a rule that does nothing": {
			"<WebsiteConfiguration><IndexDocument><Suffix>i</Suffix></IndexDocument><RoutingRules><RoutingRule><Redirect/></RoutingRule></RoutingRules></WebsiteConfiguration>", "MalformedXML",
		},
	} {
		t.Run(name, func(t *testing.T) {
			expect{status: 400, code: c.code}.check(t, w.do(query{method: "PUT", path: "/box?website", body: c.body}))
		})
	}
	const text = `<IndexDocument><Suffix>index.html</Suffix></IndexDocument><ErrorDocument><Key>oops &amp; sorry</Key></ErrorDocument><RoutingRules>` +
		`<RoutingRule><Condition><KeyPrefixEquals>a/</KeyPrefixEquals><HttpErrorCodeReturnedEquals>404</HttpErrorCodeReturnedEquals></Condition>` +
		`<Redirect><Protocol>https</Protocol><HostName>h</HostName><ReplaceKeyPrefixWith></ReplaceKeyPrefixWith><HttpRedirectCode>302</HttpRedirectCode></Redirect></RoutingRule></RoutingRules>`
	w.must(query{method: "PUT", path: "/box?website", body: "<WebsiteConfiguration>" + text + "</WebsiteConfiguration>"})
	expect{status: 200, body: `<?xml version="1.0" encoding="UTF-8"?>` + "\n" +
		`<WebsiteConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/">` + text + `</WebsiteConfiguration>`}.check(t,
		w.getObject("/box?website"))
	expect{status: 204}.check(t, w.do(query{method: "DELETE", path: "/box?website"}))
	expect{status: 404, code: "NoSuchWebsiteConfiguration"}.check(t, w.getObject("/box?website"))
}
