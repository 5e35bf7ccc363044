package password_test

import (
	"errors"
	"strings"
	"testing"

	"grange/internal/identity/password"
)

const oldPassword = "été1"

var oldHashes = []string{
	// From doveadm pw 2.3.19 and slappasswd 2.5.13.
	"{SSHA}96GT829fM6IiwcSsZoVmnirNY3mmOyrK",
	"{SSHA512}a1z0A5BdkEzR+mz70L03EEmbZZn948U55USyqQizKWpBr0hu/rAInZkeoQ4K7pFypo/9wCfYKOU5BB4bbQFth01hsZ0" +
		"=",
	"{SSHA256.HEX}325cb1aa6cd3742b72b48b349bab51fcb8a37bdeae06b884f9c0b0765fd97c2a6a91bb04",
	"{SMD5}yCzRLcXgMh/SanoqOygGw+7GFVQ=",
	"{SHA256}bKyj53Bb5gRiqU2tdeHz9pot8WsJSpUoiQznuTm47Cc=",
	"{PLAIN-MD5}a16e000f94571611da8fdfe12d896ed4",
	"{MD5}$1$Y2Y7KLg2$7246Bc8jRl42UogyszhXE1",
	"{PBKDF2}$1$Y.uoiRvqI.lE.2FL$5000$508ab856eb4549ff30e62547a3b8c916ebf3dd38",
	"{BLF-CRYPT}$2y$04$zL3MZ2Ge6MY4GOpFSCx0L.JRXJIL8thaVvAYuEC/oWbdNP2fNZILW",
	"{ARGON2I}$argon2i$v=19$m=32768,t=4,p=1$E+aU1RMoKP9z5nO5YtFPuQ$YmzB58SlrmNIq0P2oh2HoKnd2p6D5x5+MbjIEy" +
		"ZYjoo",
	"{MD5}oW4AD5RXFhHaj9/hLYlu1A==",
	"{ARGON2}$argon2i$v=19$m=4096,t=3,p=1$hx75nJlpQUkSa0CMolaZ/Q$jAA+dLnBoZrfFeFNpJOnXgPDVOMFF+jMgCbGTfcf" +
		"8vU",
	"{SSHA384}HHWmpJszfi0ocAyXTSUCPbumeI3fqdjU4FH51M7fzEb9ZqsyCGvKU9hxxX0whpO37b3RmtwQC1A=",
	// From libxcrypt and Python's hashlib.
	"{CRYPT}$1$abcdefgh$AD43upXT.cWhfQElxOSVK1",
	"{crypt}$5$saltsalt$wz4i8NjmregBGB2x1MKhbYImPaQBuL8Ce5XEWva02b7",
	"{SHA512-CRYPT}$6$rounds=1000$saltsalt$/VhXTsQOPP/7JyARae7fJzqdvqCo/aXYxJCriflEVv5U9VDIwscIVhgmXqMZm7" +
		"pBHoWhImP/C.fph6VK8x.tr/",
	"1|$2b$04$abcdefghijklmnopqrstuu6zsep2jpJfHoUmW9vjXJwz7Ba3oZzQm",
	"$y$j75$abcdefghijklmnop$ZQmR8n38XO9rL0FnhS3gB8kjsR5V.9TcyY6NHOToHwA",
	"pbkdf2_sha256$100$pepper$m1X0KXeUgU9uaZzvGNOEIExO1RSygIGB9XZk/hxuF4M=",
	"{PBKDF2_SHA256}AAAACgABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4fICEiIyQlJicoKSorLC0uLzAxMjM0NTY3ODk6O" +
		"zw9Pj9OplNi1CDGsJQWrCxG7Cey+BA86sdpIU+q8WCjcC3Lbe51Xlq6xpQATWmrjFaT+SZw36fScR4yfwi7px4jbGyLf4oJ1Vvdq" +
		"seDfoF/38GRX0AO0RiYy861bqDk0A4r2EOl/D1a/E/kibq5X81BcJeiU8cqUnMNqfVZIQTb9owXaVGsO/VpwRqS1NPQldhbslw9H" +
		"HSI2/vdpdeosSD3Tp3xilqaU/W9Mm4vjDiaviOEEngPA6R2jJSLa+YhmxLdIJlhMkGvX8ojlMMC5oGMUKYTQX4pSR7wKFyaEN3os" +
		"qy3nNrU8/hq7bsHbY0uBZuKIDpa+B1+WdPuN8p+7zhtJa3P",
}

func TestImportedHashesAcceptOnlyTheirPassword(t *testing.T) {
	hasher := password.NewHasher(0) // one turn, which a hash of 32 MiB must get too
	portable, err := hasher.PortableHash(t.Context(), oldPassword)
	if err != nil {
		t.Fatal(err)
	}
	own, err := hasher.Key(t.Context(), oldPassword, []byte("some salt"), 64)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range append(oldHashes, portable, password.FormatOwnCheck([]byte("some salt"), own[:32])) {
		hash, err := password.ParseHash(text)
		if err != nil || !password.LooksLikeHash(text) {
			t.Errorf("%s is not read as a hash: %v", text, err)
			continue
		}
		for _, given := range []string{oldPassword, text} {
			if ok, err := hasher.VerifyImported(t.Context(), hash, given); err != nil || ok != (given == oldPassword) {
				t.Errorf("%s with the password %q: %t, %v", text, given, ok, err)
			}
		}
	}
}

func TestHashOfTheEmptyPasswordLetsNobodyIn(t *testing.T) {
	hash, err := password.ParseHash("{SHA}2jmj7l5rSw0yVb/vlWAYkK/YBwk=")
	if err != nil {
		t.Fatal(err)
	}
	if ok, err := password.NewHasher(0).VerifyImported(t.Context(), hash, ""); ok || err != nil {
		t.Errorf("got %t, %v", ok, err)
	}
}

func TestUnusableHashesAreRefusedAndStillAreNoPasswords(t *testing.T) {
	key := strings.Repeat("A", 43)
	for text, want := range map[string]error{
		"{CRYPT}abG4gC8/h5pcU":                            password.ErrUnsupported,
		"{SASL}ada@EXAMPLE.ORG":                           password.ErrUnsupported,
		"{SSHA}c2hvcnQ=":                                  password.ErrMalformed,
		"{PBKDF2}1000$c2FsdA$AA":                          password.ErrMalformed,
		"{PBKDF2-SHA256}2000001$c2FsdA$" + key:            password.ErrUnsupported,
		"$5$rounds=999999999$salt$" + key:                 password.ErrUnsupported,
		"$2y$31$" + key + key[:10]:                        password.ErrUnsupported,
		"$y$jFT$salt$" + key:                              password.ErrUnsupported,
		"$argon2id$v=19$m=1048576,t=1,p=1$c2FsdA$" + key:  password.ErrUnsupported,
		"$argon2id$v=19$m=65536,t=9999,p=1$c2FsdA$" + key: password.ErrUnsupported,
		"$argon2id$v=19$m=64,t=1,p=256$c2FsdA$" + key:     password.ErrUnsupported,
		"$argon2id$v=19$m=64,t=0,p=1$c2FsdA$" + key:       password.ErrMalformed,
		"!$5$salt$" + key:                                 password.ErrUnsupported,
	} {
		if _, err := password.ParseHash(text); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", text, err, want)
		}
		if !password.LooksLikeHash(text) {
			t.Errorf("%s would be taken as a password", text)
		}
	}
	for _, text := range []string{"{summer} of 2026", "$100$ for a horse", "$up$and$away$", "plain words here"} {
		if password.LooksLikeHash(text) {
			t.Errorf("the password %q is taken for a hash", text)
		}
	}
}

func FuzzParseHash(f *testing.F) {
	for _, text := range oldHashes {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := password.ParseHash(text); err == nil && !password.LooksLikeHash(text) {
			t.Errorf("%q is a hash and would be taken as a password", text)
		}
	})
}
