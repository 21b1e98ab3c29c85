package odradektest

import (
	"bytes"
	"encoding/json"
	"math"
	"reflect"
	"regexp"
	"strings"
)

var longDigits = regexp.MustCompile(`\d{16}`)

// unmarshalExactly is json.Unmarshal, except that it stores no rounded whole number in an interface.
func unmarshalExactly(text []byte, target any) error {
	if !longDigits.Match(text) || !json.Valid(text) {
		return json.Unmarshal(text, target)
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(target); err != nil {
		return err
	}
	restoreFloats(reflect.ValueOf(target))
	return nil
}

// restoreFloats turns each json.Number in an interface into a float64, unless it is a whole number beyond 2^53.
func restoreFloats(value reflect.Value) {
	switch value.Kind() {
	case reflect.Interface, reflect.Pointer:
		if value.IsNil() {
			return
		}
		number, isNumber := value.Interface().(json.Number)
		if !isNumber {
			restoreFloats(value.Elem())
		} else if float, _ := number.Float64(); value.CanSet() && (math.Abs(float) < 1<<53 || strings.ContainsAny(string(number), ".eE")) {
			value.Set(reflect.ValueOf(float))
		}
	case reflect.Struct:
		for i := 0; i < value.NumField(); i++ {
			if value.Type().Field(i).IsExported() {
				restoreFloats(value.Field(i))
			}
		}
	case reflect.Slice, reflect.Array:
		for i := 0; i < value.Len(); i++ {
			restoreFloats(value.Index(i))
		}
	case reflect.Map:
		for _, key := range value.MapKeys() {
			item := reflect.New(value.Type().Elem()).Elem()
			item.Set(value.MapIndex(key))
			restoreFloats(item)
			value.SetMapIndex(key, item)
		}
	}
}
