package console

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/json"
	"net/netip"
	"slices"

	"github.com/go-webauthn/webauthn/protocol"
	"github.com/go-webauthn/webauthn/protocol/webauthncbor"

	"grange/internal/identity/people"
)

// passkey registers bob's passkey in a software authenticator (WebAuthn Level 2, section 6), and gives a function that
// logs in with it.
func (w *issuers) passkey() func() bool {
	type bytes = protocol.URLEncodedBase64
	must := func(encoded []byte, err error) []byte {
		w.must(err)
		return encoded
	}
	origin := people.Origin{Domain: "example.org", URL: "https://example.org", Name: "Example"}
	key, keyID := ed25519.NewKeyFromSeed(make([]byte, 32)), bytes("the id of a credential")
	domainHash := sha256.Sum256([]byte(origin.Domain))
	authenticatorData := func(flags protocol.AuthenticatorFlags) []byte {
		flags |= protocol.FlagUserPresent | protocol.FlagUserVerified
		return append(domainHash[:], byte(flags), 0, 0, 0, 0)
	}
	clientData := func(ceremony string, challenge bytes) []byte {
		return must(json.Marshal(map[string]any{"type": ceremony, "challenge": challenge, "origin": origin.URL}))
	}
	answer := func(q *people.Question, response map[string]bytes) people.PasskeyAnswer {
		credential := map[string]any{"id": keyID, "rawId": keyID, "type": "public-key", "response": response}
		return people.PasskeyAnswer{Sealed: q.Sealed, Credential: must(json.Marshal(credential))}
	}

	q, err := w.people.NewPasskey(w.Context(), w.bob, origin)
	w.must(err)
	// COSE: an octet key pair for EdDSA on Ed25519.
	publicKey := must(webauthncbor.Marshal(map[int]any{1: 1, 3: -8, -1: 6, -2: []byte(key[ed25519.SeedSize:])}))
	attested := slices.Concat(authenticatorData(protocol.FlagAttestedCredentialData), make([]byte, 16),
		[]byte{0, byte(len(keyID))}, []byte(keyID), publicKey)
	attestation := map[string]any{"fmt": "none", "attStmt": map[string]any{}, "authData": attested}
	_, err = w.people.AddPasskey(w.Context(), w.sessions["bob"], testActor, origin, "phone", answer(q, map[string]bytes{
		"clientDataJSON":    clientData("webauthn.create", q.Options.(*protocol.CredentialCreation).Response.Challenge),
		"attestationObject": must(webauthncbor.Marshal(attestation)),
	}))
	w.must(err)

	return func() bool {
		q, err := w.people.AskPasskey(w.Context(), origin)
		w.must(err)
		client := clientData("webauthn.get", q.Options.(*protocol.CredentialAssertion).Response.Challenge)
		clientHash := sha256.Sum256(client)
		_, err = w.people.LogInByPasskey(w.Context(), origin, answer(q, map[string]bytes{
			"clientDataJSON": client, "authenticatorData": authenticatorData(0), "userHandle": bytes(w.bob.ID),
			"signature": ed25519.Sign(key, append(authenticatorData(0), clientHash[:]...)),
		}), netip.MustParseAddr("127.0.0.1"), "test")
		return err == nil
	}
}
