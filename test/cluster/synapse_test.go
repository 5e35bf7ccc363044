//go:build cluster

package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"image"
	"image/png"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

const (
	matrixURL = "https://chat.example.org/_matrix"
	// pictureEvery is how many messages there are for each one with a picture.
	pictureEvery = 5
)

// matrixClient is a member's session in one room.
type matrixClient struct {
	visitors map[string]*webVisitor
	header   http.Header
	room     string
}

// matrixMessage is the content of an event m.room.message. Its body is its number.
type matrixMessage struct {
	Type string `json:"msgtype"`
	Body string `json:"body"`
	URL  string `json:"url,omitempty"`
}

// call makes a request of the client API through a site's node, and decodes the answer.
func (m *matrixClient) call(ctx context.Context, s string, method, path, body string, answer any) error {
	page, err := m.visitors[s].send(ctx, method, matrixURL+path, m.header, body)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(page.body), answer)
}

// joinMatrix logs in by single sign-on as a Matrix client does, and creates a room.
func joinMatrix(h *hosting) *matrixClient {
	t, first := h.t, siteNames[0]
	t.Helper()
	m := &matrixClient{visitors: map[string]*webVisitor{}}
	for _, s := range siteNames {
		m.visitors[s] = h.newWebVisitor(s)
	}
	page := m.visitors[first].logIn(t,
		matrixURL+"/client/v3/login/sso/redirect/oidc-login?redirectUrl="+url.QueryEscape(returnsTo))
	token := regexp.MustCompile(`[?&]loginToken=([^"&]+)`).FindStringSubmatch(page.body)
	if token == nil {
		t.Fatalf("no login token at %s:\n%s", page.address, page.body)
	}
	var answer struct {
		User  string `json:"user_id"`
		Token string `json:"access_token"`
		Room  string `json:"room_id"`
	}
	must(t, m.call(t.Context(), first, http.MethodPost, "/client/v3/login",
		`{"type":"m.login.token","token":"`+token[1]+`"}`, &answer))
	if want := "@" + appMember + ":chat.example.org"; answer.User != want {
		t.Fatalf("logged in as %s, want %s", answer.User, want)
	}
	m.header = http.Header{"Authorization": {"Bearer " + answer.Token}}
	must(t, m.call(t.Context(), first, http.MethodPost, "/client/v3/createRoom", "{}", &answer))
	m.room = "/client/v3/rooms/" + url.PathEscape(answer.Room)
	return m
}

// numberedPicture returns a PNG file that is different for each number.
func numberedPicture(number int) string {
	picture := image.NewGray(image.Rect(0, 0, 64, 64))
	copy(picture.Pix, strconv.Itoa(number))
	var file bytes.Buffer
	png.Encode(&file, picture)
	return file.String()
}

func (m *matrixClient) sendMessage(ctx context.Context, s string, number int) error {
	message := matrixMessage{Type: "m.text", Body: strconv.Itoa(number)}
	var answer struct {
		URI string `json:"content_uri"`
	}
	if number%pictureEvery == 0 {
		header := m.header.Clone()
		header.Set("Content-Type", "image/png")
		page, err := m.visitors[s].send(ctx, http.MethodPost, matrixURL+"/media/v3/upload", header, numberedPicture(number))
		if err != nil {
			return err
		}
		if err := json.Unmarshal([]byte(page.body), &answer); err != nil {
			return err
		}
		message.Type = "m.image"
		message.URL = answer.URI
	}
	body, _ := json.Marshal(message)
	return m.call(ctx, s, http.MethodPut, m.room+"/send/m.room.message/"+message.Body, string(body), &answer)
}

// messages reads the room's history, and returns the messages by their body.
func (m *matrixClient) messages(ctx context.Context, s string) (map[string]matrixMessage, error) {
	messages := map[string]matrixMessage{}
	for from := ""; ; {
		var page struct {
			Chunk []struct{ Content matrixMessage }
			End   string
		}
		if err := m.call(ctx, s, http.MethodGet, m.room+"/messages?dir=b&limit=500"+from, "", &page); err != nil {
			return nil, err
		}
		for _, event := range page.Chunk {
			messages[event.Content.Body] = event.Content
		}
		if page.End == "" {
			return messages, nil
		}
		from = "&from=" + url.QueryEscape(page.End)
	}
}

// checkMessages wants the messages with the numbers to be in the room, and their pictures to be intact.
func (m *matrixClient) checkMessages(t *testing.T, s string, numbers []int) {
	t.Helper()
	var messages map[string]matrixMessage
	soon(t, "the room's history is read", func() (err error) {
		messages, err = m.messages(t.Context(), s)
		return err
	})
	pictures := 0
	for _, number := range numbers {
		message, found := messages[strconv.Itoa(number)]
		if !found {
			t.Errorf("message %d was acknowledged, and is missing", number)
		}
		if !found || number%pictureEvery != 0 {
			continue
		}
		address := matrixURL + "/client/v1/media/download/" + strings.TrimPrefix(message.URL, "mxc://")
		page, err := m.visitors[s].send(t.Context(), http.MethodGet, address, m.header, "")
		if err != nil || page.body != numberedPicture(number) {
			t.Errorf("picture %d was acknowledged, and is missing or damaged: %v", number, err)
		}
		pictures++
	}
	t.Logf("checked %d messages, %d of them with a picture", len(numbers), pictures)
}

// installSynapse installs the shipped recipe. A member logs in, and sends numbered messages and pictures.
func (h *hosting) installSynapse() *installedApp {
	t, m := h.t, h.machines["lille"]
	t.Helper()
	m.importImage("synapse", "localhost/synapse:1", "true", "SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt",
		"PYTHONHOME=/usr/local", "PYTHONPATH=/usr/local/lib/python3/dist-packages")
	m.typeLine("grange app install synapse --host chat.example.org --image localhost/synapse:1", "")
	h.awaitPage("https://chat.example.org/.well-known/matrix/server")
	member := joinMatrix(h)
	if _, err := member.visitors["lyon"].send(t.Context(), http.MethodGet,
		"https://chat.example.org/_synapse/admin/v1/server_version", nil, ""); err == nil {
		t.Error("the routes expose Synapse's admin API")
	}
	// The clients write faster than a person does.
	holder := h.holderOf("synapse")
	holder.run("echo 'rc_message: {per_second: 100, burst_count: 100}' >/run/grange-apps/synapse/data/local.yaml", "")
	holder.typeLine("grange lease handover synapse", "")
	h.awaitPage(matrixURL + "/client/versions")
	return &installedApp{
		name: "synapse", interval: time.Second, write: member.sendMessage,
		check: func(site string, numbers []int) { member.checkMessages(t, site, numbers) },
	}
}
