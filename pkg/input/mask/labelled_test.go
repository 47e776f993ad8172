package mask

import (
	"strings"
	"testing"
)

func TestLabelledValuesAreMasked(t *testing.T) {
	const id = "7c9e6679-7425-40de-944b-e07fc1f90ae7"
	for format, values := range map[string][]string{
		"invalid API key VALUE":                                         {id, "ab12cd", "48151623"},
		"Incorrect API key provided: VALUE.":                            {id, "plumtree"},
		`invalid api key "VALUE"`:                                       {id, "plum tree"},
		"unknown key VALUE, secret VALUE":                               {id},
		"rejected token VALUE for app":                                  {id, "ab12cd"},
		"bad client secret (VALUE)":                                     {"ab12cd"},
		`Failed to bind properties under 'db.password': Value: "VALUE"`: {"plumtree77", "plum"},
		"Property: db.password\n    Value: VALUE\n    Origin: file":     {"plumtree"},
		"login with password VALUE failed":                              {"plumtree", "x1", "p@ss!", "viking", "alfred", "trinity", "basement"},
		`password \"VALUE\" is too short`:                               {"wrong"},
		"redis: AUTH VALUE: WRONGPASS":                                  {"plumtree", "hunter2"},
		"AUTH VALUE VALUE failed":                                       {"hunter2"},
		"ERR unknown command `AUTH`, with args beginning with: `VALUE`": {"plumtree"},
		"DB_PASSWORD VALUE was rejected":                                {"plumtree77"},
	} {
		want := strings.ReplaceAll(format, "VALUE", Masked)
		for _, value := range values {
			text := strings.ReplaceAll(format, "VALUE", value)
			if got := Termination(text); got != want || Termination(got) != got {
				t.Errorf("%q became %q, want %q", text, got, want)
			}
			if got := string(Log([]byte(text))); got != want && !strings.Contains(text, "\n") {
				t.Errorf("in a log, %q became %q, want %q", text, got, want)
			}
		}
	}
}

func TestWordsAndNamesAfterALabelStay(t *testing.T) {
	for _, text := range []string{
		"token expired", `secret "db" not found`, `secret "db-creds-v2" not found`, "Secret shop/tls-2027 was updated",
		"couldn't find key DB_HOST2 in ConfigMap shop/app", "couldn't find key password in Secret shop/db", `couldn't find key "password" in Secret shop/db`,
		`password authentication failed for user "app"`, "password must have 8 characters",
		"Unexpected token '<' in JSON", "failed to fetch oauth token: 401 Unauthorized", "API key is missing", "DB_PASSWORD environment variable not set",
		"password expired", "password is missing", "password verification failed", "password hashing took 2s",
		"AUTH failed", "ERR AUTH <password> called without any password configured", "no password supplied", "open /etc/passwd file2 failed",
		`volume "api-token" kube-api-access-x2k9q`, "token https://login.example/v2/token", "password file /run/db1 is empty",
	} {
		if got := Termination(text); got != text {
			t.Errorf("%q became %q", text, got)
		}
	}
}
