package paramsvc

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
)

const (
	standard, standardBytes = "Standard", 4 << 10
	advanced, advancedBytes = "Advanced", 8 << 10

	// maxPatternSize limits the instructions that an AllowedPattern expands to, and so the time of a match.
	maxPatternSize = 10_000
)

func checkPut(r *awsapi.Request, ref reference) error {
	switch policies := r.Text("Policies"); {
	case policies != "" && policies != "[]" && policies != "[{}]":
		return errorf("InvalidPolicyTypeException", "Runnel does not serve parameter Policies.")
	case cmp.Or(r.Text("DataType"), dataType) != dataType:
		return awsapi.Validation(`Runnel serves only the DataType "text".`)
	case r.Len("Tags") == 0:
		return nil
	case r.Bool("Overwrite"):
		return awsapi.Validation("Tags cannot be combined with Overwrite. Use AddTagsToResource.")
	}
	return r.Authorize("ssm:AddTagsToResource", arnOf(r, ref.key))
}

func (s *Service) put(ctx context.Context, r *awsapi.Request, ref reference) (shape.Reply, error) {
	initialTags, err := tagRules.Apply(nil, shapes.ReadTags(r.Struct), nil)
	if err := cmp.Or(checkNewName(r, ref), checkPut(r, ref), err); err != nil {
		return nil, err
	}
	p, err := s.parameters.Change(ctx, r.Caller.Realm, ref.key, func(p *parameter, txn *kv.Txn) (*parameter, error) {
		if p == nil {
			p = &parameter{Name: strings.TrimSpace(ref.text), Tier: standard, Tags: initialTags}
		} else if !r.Bool("Overwrite") {
			return nil, errorf("ParameterAlreadyExists", "Parameter %s already exists. Set Overwrite to replace its value.", p.Name)
		}
		if err := s.advance(ctx, r, p); err != nil {
			return nil, err
		}
		version := *p
		version.Tags = nil
		kvdoc.Put(txn, versionKey(r, p, p.Version), version)
		if p.Version > maxVersions {
			txn.Delete = append(txn.Delete, versionKey(r, p, p.Version-maxVersions))
		}
		return p, formatgate.Require(ctx, s.env.Broker.Cluster(), "a parameter")
	})
	return func(o shape.Out) {
		o.Int("Version", p.Version)
		o.Text("Tier", p.Tier)
	}, err
}

func versionKey(r *awsapi.Request, p *parameter, version int64) []byte {
	return kvdoc.Key(versionKind, r.Caller.Realm, versionName(p.key(), version))
}

// advance turns p into its next version. Settings that the request omits stay, as Terraform expects.
func (s *Service) advance(ctx context.Context, r *awsapi.Request, p *parameter) error {
	p.Version++
	p.ModifiedMs, p.ModifiedBy = s.env.Now().UnixMilli(), r.Caller.ARN()
	shapes.ReadText(r.Struct, "Type", &p.Type)
	shapes.ReadText(r.Struct, "Description", &p.Description)
	shapes.ReadText(r.Struct, "AllowedPattern", &p.Pattern)
	value := r.Get("Value").Bytes
	if err := p.setTier(r.Text("Tier"), len(value)); err != nil {
		return err
	}
	if err := checkPattern(p.Pattern, value); err != nil {
		return err
	}
	switch {
	case p.Type == "":
		return awsapi.Validation("A new parameter needs a Type.")
	case p.Type == secureString:
		return s.setSecure(ctx, r, p)
	case r.Has("KeyId"):
		return awsapi.Validation("KeyId applies only to the Type SecureString.")
	}
	return s.setPlain(ctx, r, p)
}

func (p *parameter) setTier(wanted string, size int) error {
	if wanted == standard && p.Tier == advanced {
		return awsapi.Validation("An Advanced parameter cannot become Standard. Delete it and create it again.")
	}
	if wanted == advanced || wanted == "Intelligent-Tiering" && size > standardBytes {
		p.Tier = advanced
	}
	if size == 0 || size > advancedBytes || size > standardBytes && p.Tier == standard {
		return errorf(awsapi.CodeValidation, "The Value must have 1 to %d bytes, or up to %d in the Advanced tier.", standardBytes, advancedBytes)
	}
	return nil
}

func checkPattern(pattern string, value []byte) error {
	if pattern == "" {
		return nil
	}
	compiled, err := compilePattern(pattern)
	if err != nil {
		return errorf("InvalidAllowedPatternException", "The AllowedPattern cannot be used as an RE2 expression: %v", err)
	}
	if !compiled.Match(value) {
		return errorf("ParameterPatternMismatchException", "The Value does not match the AllowedPattern %s", pattern)
	}
	return nil
}

func compilePattern(pattern string) (*regexp.Regexp, error) {
	parsed, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil, err
	}
	if patternSize(parsed) > maxPatternSize {
		return nil, fmt.Errorf("its repetitions expand to more than %d elements", maxPatternSize)
	}
	return regexp.Compile(`^(?:` + pattern + `)$`)
}

func patternSize(e *syntax.Regexp) int {
	size := 1
	if e.Op == syntax.OpLiteral {
		size = len(e.Rune)
	}
	for _, sub := range e.Sub {
		size += patternSize(sub) * max(1, e.Min, e.Max)
	}
	return size
}

// delete deletes a parameter with its versions.
func (s *Service) delete(ctx context.Context, r *awsapi.Request, ref reference) error {
	_, err := s.parameters.Change(ctx, r.Caller.Realm, ref.key, func(p *parameter, txn *kv.Txn) (*parameter, error) {
		if p == nil || ref.selector != "" {
			return nil, notFound(r.Caller.Realm, ref.text)
		}
		for version := p.Version; version > max(0, p.Version-maxVersions); version-- {
			txn.Delete = append(txn.Delete, versionKey(r, p, version))
		}
		return nil, nil
	})
	return err
}

func (s *Service) deleteOne(ctx context.Context, r *awsapi.Request, ref reference) (shape.Reply, error) {
	return shapes.Empty(s.delete(ctx, r, ref))
}

func (s *Service) deleteMany(ctx context.Context, r *awsapi.Request, refs []reference) (shape.Reply, error) {
	var deleted, invalid []string
	for _, ref := range refs {
		switch err := s.delete(ctx, r, ref); {
		case err == nil:
			deleted = append(deleted, ref.text)
		case hasCode(err, codeNotFound):
			invalid = append(invalid, ref.text)
		default:
			return nil, err
		}
	}
	return func(o shape.Out) {
		o.Texts("DeletedParameters", deleted...)
		o.Texts("InvalidParameters", invalid...)
	}, nil
}
