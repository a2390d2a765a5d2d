package sam

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"strings"
)

type (
	object = map[string]any
	list   = []any
)

func ref(id string) object   { return object{"Ref": id} }
func arnOf(id string) object { return object{"Fn::GetAtt": list{id, "Arn"}} }

// choose returns an Fn::If in which nil stands for AWS::NoValue, or nil if both branches are nil.
func choose(condition, yes, no any) any {
	switch {
	case yes == nil && no == nil:
		return nil
	case yes == nil:
		yes = ref("AWS::NoValue")
	case no == nil:
		no = ref("AWS::NoValue")
	}
	return object{"Fn::If": list{condition, yes, no}}
}

func isIntrinsic(value any) bool {
	members, _ := value.(object)
	for name := range members {
		return len(members) == 1 && (name == "Ref" || strings.HasPrefix(name, "Fn::"))
	}
	return false
}

// lookup returns the value at a path of nested mappings, or nil.
func lookup(value any, path ...string) any {
	for _, name := range path {
		members, _ := value.(object)
		value = members[name]
	}
	return value
}

// set adds a member unless its value is nil.
func set(to object, name string, value any) {
	if items, isList := value.(list); value != nil && (!isList || items != nil) {
		to[name] = value
	}
}

// without returns a shallow copy that lacks the named members.
func without(members object, names ...string) object {
	rest := make(object, len(members))
	maps.Copy(rest, members)
	for _, name := range names {
		delete(rest, name)
	}
	return rest
}

func encode(value any) []byte {
	text, _ := json.Marshal(value) // templates hold only JSON values
	return text
}

// digest returns the end of a logical ID that must change with value. Stored stacks have these IDs, so
// a different digest would publish every version again.
func digest(value any) string {
	sum := sha256.Sum256(encode(value))
	return hex.EncodeToString(sum[:5])
}
