package pdftext

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/md5"
	"crypto/rc4"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/binary"
	"slices"
)

// documentCipher decrypts a file that opens without a password (7.6.4). Banks and offices send such files: their
// encryption only asks viewers to refuse changes.
type documentCipher struct {
	key              []byte
	streams, strings name // the methods: V2 (RC4), AESV2, AESV3, or "" for none
}

// passwordPadding is the empty password as revisions 2 to 4 hash it.
const passwordPadding = "\x28\xbf\x4e\x5e\x4e\x75\x8a\x41\x64\x00\x4e\x56\xff\xfa\x01\x08" +
	"\x2e\x2e\x00\xb6\xd0\x68\x3e\x80\x2f\x0c\xa9\xfe\x64\x53\x69\x7a"

// unlock sets f.cipher if the file is encrypted. It returns ErrEncrypted if the empty password does not open it.
func (f *file) unlock() error {
	settings := f.dictionary(f.trailer["Encrypt"])
	if settings == nil {
		f.damaged = f.damaged || f.trailer["Encrypt"] != nil
		return nil
	}
	c := &documentCipher{streams: "V2", strings: "V2"}
	if f.integer(settings["V"]) >= 4 {
		filters := f.dictionary(settings["CF"])
		c.streams = f.name(f.dictionary(filters[f.name(settings["StmF"])])["CFM"])
		c.strings = f.name(f.dictionary(filters[f.name(settings["StrF"])])["CFM"])
	}
	switch revision := f.integer(settings["R"]); {
	case f.name(settings["Filter"]) != "Standard":
	case revision >= 5:
		c.key = aes256Key(revision, []byte(f.text(settings["U"])), []byte(f.text(settings["UE"])))
	default:
		c.key = f.legacyKey(revision, settings)
	}
	if c.key == nil {
		return ErrEncrypted
	}
	f.cipher = c
	f.forgetObjects()
	return nil
}

// legacyKey follows algorithms 2, 4 and 5. It returns nil if the password is not empty.
func (f *file) legacyKey(revision int, settings dictionary) []byte {
	var fileID string
	if ids := f.list(f.trailer["ID"]); len(ids) > 0 {
		fileID = f.text(ids[0])
	}
	length := min(max(f.integer(settings["Length"])/8, 5), md5.Size)
	switch f.integer(settings["V"]) {
	case 1:
		length = 5
	case 4:
		length = md5.Size
	}
	owner := f.text(settings["O"])
	input := []byte(passwordPadding + owner[:min(len(owner), 32)])
	input = binary.LittleEndian.AppendUint32(input, uint32(int64(f.number(settings["P"]))))
	input = append(input, fileID...)
	if revision >= 4 && settings["EncryptMetadata"] == keyword("false") {
		input = append(input, 0xff, 0xff, 0xff, 0xff)
	}
	sum := md5.Sum(input)
	proof, rounds := []byte(passwordPadding), 1
	if revision >= 3 {
		for range 50 {
			sum = md5.Sum(sum[:length])
		}
		hashed := md5.Sum([]byte(passwordPadding + fileID))
		proof, rounds = hashed[:], 20
	}
	key := sum[:length]
	for round := range rounds {
		roundKey := slices.Clone(key)
		for i := range roundKey {
			roundKey[i] ^= byte(round)
		}
		applyRC4(roundKey, proof)
	}
	if !bytes.HasPrefix([]byte(f.text(settings["U"])), proof) {
		return nil
	}
	return key
}

// aes256Key follows algorithm 2.A. It returns nil if the password is not empty.
func aes256Key(revision int, user, wrappedKey []byte) []byte {
	if len(user) < 48 || len(wrappedKey) < 32 || !bytes.Equal(hashEmptyPassword(revision, user[32:40]), user[:32]) {
		return nil
	}
	block, _ := aes.NewCipher(hashEmptyPassword(revision, user[40:48])) // the key has 32 bytes
	key := wrappedKey[:32]
	cipher.NewCBCDecrypter(block, make([]byte, aes.BlockSize)).CryptBlocks(key, key)
	return key
}

// hashEmptyPassword follows algorithm 2.B.
func hashEmptyPassword(revision int, salt []byte) []byte {
	first := sha256.Sum256(salt)
	key := first[:]
	for round := 1; revision >= 6; round++ {
		data := bytes.Repeat(key, 64)
		block, _ := aes.NewCipher(key[:16]) // the key has 16 bytes
		cipher.NewCBCEncrypter(block, key[16:32]).CryptBlocks(data, data)
		remainder := 0
		for _, b := range data[:16] {
			remainder += int(b)
		}
		next := sha256.New()
		switch remainder % 3 {
		case 1:
			next = sha512.New384()
		case 2:
			next = sha512.New()
		}
		next.Write(data)
		key = next.Sum(nil)
		if round >= 64 && int(data[len(data)-1]) <= round-32 {
			break
		}
	}
	return key[:32]
}

func applyRC4(key, data []byte) {
	if c, err := rc4.NewCipher(key); err == nil {
		c.XORKeyStream(data, data)
	}
}

func (c *documentCipher) decryptString(id objectID, s string) string {
	return string(c.decrypt(c.strings, id, []byte(s)))
}

// decrypt follows algorithms 1 and 1.A, in place.
func (c *documentCipher) decrypt(method name, id objectID, data []byte) []byte {
	if method == "" || method == "None" {
		return data
	}
	key := c.key
	if method != "AESV3" {
		input := append(slices.Clone(key), byte(id.number), byte(id.number>>8), byte(id.number>>16),
			byte(id.generation), byte(id.generation>>8))
		if method == "AESV2" {
			input = append(input, "sAlT"...)
		}
		sum := md5.Sum(input)
		key = sum[:min(len(key)+5, md5.Size)]
	}
	if method == "V2" {
		applyRC4(key, data)
		return data
	}
	block, err := aes.NewCipher(key)
	if err != nil || len(data) < 2*aes.BlockSize {
		return nil
	}
	text := data[aes.BlockSize : len(data)-len(data)%aes.BlockSize]
	cipher.NewCBCDecrypter(block, data[:aes.BlockSize]).CryptBlocks(text, text)
	return text[:len(text)-min(int(text[len(text)-1]), aes.BlockSize)]
}
