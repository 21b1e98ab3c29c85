package odradektest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

// client ignores HTTP_PROXY. It keeps no idle connections, whose goroutines a leak detector would report.
var client = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}

var pathParameter = regexp.MustCompile(`\{\w+}`)

// fields holds the input of a route. A value that is nil or an empty string is left out.
type fields map[string]any

// withoutZeros removes the options that the caller has not set.
func (f fields) withoutZeros() fields {
	maps.DeleteFunc(f, func(_ string, value any) bool { return reflect.ValueOf(value).IsZero() })
	return f
}

// call is send for a test, which fails at an error.
func call[Result any](t testing.TB, b *Broker, route string, input fields) Result {
	t.Helper()
	result, err := send[Result](b, route, input)
	must(t, err)
	return result
}

// send sends a request to a route such as "GET /faults/{id}", and returns the decoded answer. A field that the route's path
// names goes into the path. The other fields go into the body of a POST, or else into the query.
func send[Result any](b *Broker, route string, input fields) (result Result, err error) {
	method, path, _ := strings.Cut(route, " ")
	path = pathParameter.ReplaceAllStringFunc(path, func(braces string) string {
		name := strings.Trim(braces, "{}")
		defer delete(input, name)
		return url.PathEscape(fmt.Sprint(input[name]))
	})
	given := fields{}
	for name, value := range input {
		if value != nil && value != "" {
			given[name] = value
		}
	}
	var body bytes.Buffer
	if method == http.MethodPost {
		if err := json.NewEncoder(&body).Encode(given); err != nil {
			return result, err
		}
	} else {
		query := url.Values{}
		for name, value := range given {
			query.Set(name, fmt.Sprint(value))
		}
		path += "?" + query.Encode()
	}
	request, err := http.NewRequest(method, b.ControlsURL+path, &body)
	if err != nil {
		return result, err
	}
	response, err := client.Do(request)
	if err != nil {
		return result, err
	}
	defer response.Body.Close()

	answer := json.NewDecoder(response.Body)
	answer.UseNumber()
	if response.StatusCode != http.StatusOK {
		refusal := struct{ Error string }{route + ": " + response.Status}
		_ = answer.Decode(&refusal)
		return result, errors.New(refusal.Error)
	}
	err = answer.Decode(&result)
	return result, err
}

// waiting adds the limit of a wait to the input of a route.
func (b *Broker) waiting(input fields) fields {
	input["timeoutMs"] = b.timeout.Milliseconds()
	return input
}
