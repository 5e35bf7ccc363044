package cli

import (
	"fmt"
	"slices"
	"strings"

	"grange/internal/lib/redact"
	"grange/internal/lib/textfile"
)

// readSecretText returns the decoded content of a file with a new secret; "-" is standard input.
func (a *app) readSecretText(file string) (string, error) {
	var text []byte
	var err error
	if file == "-" {
		text, err = textfile.ReadAll(a.in)
	} else {
		text, err = textfile.ReadSecret(file)
	}
	return string(text), err
}

// readSecretLine returns the first line of a file with a new password. Spaces are part of a password.
func (a *app) readSecretLine(file string) (string, error) {
	text, err := a.readSecretText(file)
	if err != nil {
		return "", fmt.Errorf("read the password: %w", err)
	}
	line, _, _ := strings.Cut(text, "\n")
	if err := textfile.CheckSecret(line); err != nil {
		return "", usage("the password is %w", err)
	}
	return line, nil
}

// readSecretWord returns a file with a new key or token, without the white space around it.
func (a *app) readSecretWord(file string) (string, error) {
	text, err := a.readSecretText(file)
	if err != nil {
		return "", fmt.Errorf("read the secret: %w", err)
	}
	if err := textfile.CheckSecret(text); err != nil {
		return "", usage("the secret is %w", err)
	}
	return strings.TrimSpace(text), nil
}

// secretNameEndings are how the names of environment variables and flags end whose values are secrets.
var secretNameEndings = []string{"secret", "secret_key", "secret_access_key", "password", "passphrase", "token"}

func isSecretName(name string) bool {
	name = strings.ToLower(strings.ReplaceAll(name, "-", "_"))
	return slices.ContainsFunc(secretNameEndings, func(ending string) bool { return strings.HasSuffix(name, ending) })
}

// givenSecrets lists the secrets in the environment and on the command line. Mistyped flags count too, because the
// error for one quotes it.
func (a *app) givenSecrets(args []string) (secrets []string) {
	for _, variable := range a.environ {
		name, value, _ := strings.Cut(variable, "=")
		if (strings.HasPrefix(name, "GRANGE_") || strings.HasPrefix(name, "AWS_")) && isSecretName(name) {
			secrets = append(secrets, value)
		}
	}
	for i, arg := range args {
		name, value, hasValue := strings.Cut(arg, "=")
		switch {
		case !isSecretName(name):
		case hasValue:
			secrets = append(secrets, value)
		case strings.HasPrefix(name, "-") && i+1 < len(args) && !strings.HasPrefix(args[i+1], "-"):
			secrets = append(secrets, args[i+1])
		}
	}
	return secrets
}

// withoutSecrets masks what an error message would give away. Every error of a command passes through here.
func (a *app) withoutSecrets(message string, args []string) string {
	return redact.Text(redact.Values(message, a.givenSecrets(args)))
}
