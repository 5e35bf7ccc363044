package pgwire

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"strconv"
	"strings"
)

// The codes of the server's Authentication messages.
const (
	authOK           = 0
	authSASL         = 10
	authSASLContinue = 11
	authSASLFinal    = 12
)

// maxIterations keeps a server from occupying the processor. PostgreSQL's default is 4,096.
const maxIterations = 1 << 20

// ErrAuthentication reports a server that asks for another method than SCRAM, or does not know the password.
var ErrAuthentication = errors.New("the server does not authenticate with SCRAM-SHA-256")

// authenticate runs the exchange of RFC 5802, without channel binding. No other method is accepted, since whoever has
// taken the server's port could ask for the password itself.
func (c *Conn) authenticate(password string) error {
	if _, err := c.receiveAuth(authSASL); err != nil {
		return err
	}
	first := "n=,r=" + rand.Text()
	initial := binary.BigEndian.AppendUint32([]byte("SCRAM-SHA-256\x00"), uint32(len("n,,"+first)))
	if err := c.send("p", append(initial, "n,,"+first...)); err != nil {
		return err
	}
	challenge, err := c.receiveAuth(authSASLContinue)
	if err != nil {
		return err
	}
	final, wantVerifier, err := answerChallenge(password, first, challenge)
	if err != nil {
		return err
	}
	if err := c.send("p", []byte(final)); err != nil {
		return err
	}
	verifier, err := c.receiveAuth(authSASLFinal)
	if err != nil {
		return err
	}
	if !hmac.Equal([]byte(verifier), []byte(wantVerifier)) {
		return ErrAuthentication
	}
	_, err = c.receiveAuth(authOK)
	return err
}

func (c *Conn) receiveAuth(code uint32) (string, error) {
	kind, body, err := c.receive()
	if err != nil {
		return "", err
	}
	if kind != 'R' || len(body) < 4 || binary.BigEndian.Uint32(body) != code {
		return "", ErrAuthentication
	}
	return string(body[4:]), nil
}

// answerChallenge returns the client's final message, and the one that the server must answer with.
func answerChallenge(password, first, challenge string) (final, verifier string, _ error) {
	fields := map[string]string{}
	for field := range strings.SplitSeq(challenge, ",") {
		name, value, _ := strings.Cut(field, "=")
		fields[name] = value
	}
	_, nonce, _ := strings.Cut(first, ",r=")
	salt, saltErr := base64.StdEncoding.DecodeString(fields["s"])
	iterations, err := strconv.Atoi(fields["i"])
	if err != nil || saltErr != nil || iterations < 1 || iterations > maxIterations ||
		!strings.HasPrefix(fields["r"], nonce) {
		return "", "", ErrAuthentication
	}
	salted, err := pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size)
	if err != nil {
		return "", "", err
	}
	final = "c=biws,r=" + fields["r"]
	transcript := first + "," + challenge + "," + final
	proof := sign(salted, "Client Key")
	storedKey := sha256.Sum256(proof)
	subtle.XORBytes(proof, proof, sign(storedKey[:], transcript))
	encode := base64.StdEncoding.EncodeToString
	return final + ",p=" + encode(proof), "v=" + encode(sign(sign(salted, "Server Key"), transcript)), nil
}

func sign(key []byte, text string) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(text))
	return mac.Sum(nil)
}
