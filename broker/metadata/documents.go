package metadata

import (
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// Document is something that another part of the program keeps here, under a name that
// begins with that part's own. What it says is nobody's business here. A Document is
// immutable.
type Document struct {
	Name      string
	Version   uint32 // from 1
	Value     []byte
	ChangedMs int64
}

// Bounds of documents. All of them are in the memory of every node.
const (
	maxDocumentName   = 2 << 10
	MaxDocumentBytes  = 400 << 10
	MaxDocumentsBytes = 64 << 20 // of all, with their names
	MaxAccountBytes   = 16 << 20 // of those of an account
)

// accountOf is whose a document is, by its name: part/kind/ACCOUNT/more. Others are nobody's.
func accountOf(name string) string {
	parts := strings.SplitN(name, "/", 4)
	if len(parts) < 4 {
		return ""
	}
	return parts[2]
}

// countDocument adds to what there is of documents of that name.
func (m *Machine) countDocument(name string, bytes int) {
	m.documentBytes += bytes
	account := accountOf(name)
	if m.accountBytes[account] += bytes; m.accountBytes[account] == 0 {
		delete(m.accountBytes, account)
	}
}

// SetDocument replaces that version of a document, 0 being none, or with no value removes it.
type SetDocument struct {
	Name    string
	Version uint32
	Value   []byte
}

// Bound implements Setting: it takes effect at once.
func (c *SetDocument) Bound(int64, Limits) {}

func (*SetDocument) subject() string { return "" }

func (c *SetDocument) fields(f *codec) {
	f.String(&c.Name)
	f.Uint32(&c.Version)
	f.Blob(&c.Value)
}

func (m *Machine) setDocument(c *SetDocument) *stream.Error {
	old := m.documents[c.Name]
	var has uint32
	if old != nil {
		has = old.Version
	}
	size, account := len(c.Name)+len(c.Value), accountOf(c.Name)
	grows := len(c.Value) > 0 && size > old.size()
	switch {
	case c.Name == "" || len(c.Name) > maxDocumentName || len(c.Value) > MaxDocumentBytes:
		return stream.Errorf(stream.CodeInvalidArgument, "a metadata document is limited to a name of %d bytes and a value of %d bytes", maxDocumentName, MaxDocumentBytes)
	case has != c.Version:
		return stream.Errorf(stream.CodeFenced, "%.300q was modified concurrently: its version is %d, not %d", c.Name, has, c.Version)
	case len(c.Value) > 0 && m.documentBytes-old.size()+size > MaxDocumentsBytes:
		return stream.Errorf(stream.CodeLimitExceeded, "the cluster has reached its limit of %d MiB of metadata documents", MaxDocumentsBytes>>20)
	case grows && account != "" && m.accountBytes[account]-old.size()+size > MaxAccountBytes:
		return stream.Errorf(stream.CodeLimitExceeded, "account %.50s has reached its limit of %d MiB of metadata documents", account, MaxAccountBytes>>20)
	}
	m.countDocument(c.Name, -old.size())
	m.changedDocuments = append(m.changedDocuments, c.Name)
	if len(c.Value) == 0 {
		delete(m.documents, c.Name)
		m.batch.Delete(key.MetaDocument(c.Name))
		return nil
	}
	d := &Document{Name: c.Name, Version: c.Version + 1, Value: c.Value, ChangedMs: m.sys.timeMs}
	m.documents[d.Name] = d
	m.countDocument(d.Name, d.size())
	m.batch.Set(d.Row())
	return nil
}

// Row returns the key and value under which the document is stored.
func (d *Document) Row() (k, v []byte) { return key.MetaDocument(d.Name), encode(d.fields) }

func (d *Document) fields(f *codec) {
	f.Uint32(&d.Version)
	f.Time(&d.ChangedMs)
	f.Blob(&d.Value)
}

func (d *Document) size() int {
	if d == nil {
		return 0
	}
	return len(d.Name) + len(d.Value)
}

func (m *Machine) restoreDocuments(r storage.Reader) error {
	lo, hi := key.MetaDocumentBounds()
	return scan(r, lo, hi, func(k, v []byte) error {
		name, err := key.ParseMetaDocument(k)
		if err != nil {
			return err
		}
		d := &Document{Name: name}
		if err := decode(v, fmt.Sprintf("metadata row of document %.300q", name), d.fields); err != nil {
			return err
		}
		m.documents[name] = d
		m.countDocument(name, d.size())
		m.changedDocuments = append(m.changedDocuments, name)
		return nil
	})
}

// deliveryDocuments is the prefix of documents that control delivery. A change to one of them
// supersedes Deliveries, which wakes the code that runs the delivery streams.
const deliveryDocuments = "delivery/"

func (m *Machine) publishDocuments() {
	for _, name := range m.changedDocuments {
		if strings.HasPrefix(name, deliveryDocuments) {
			m.deliveriesChanged = true
		}
		if d, ok := m.documents[name]; ok {
			m.view.documents.Store(name, d)
		} else {
			m.view.documents.Delete(name)
		}
		if strings.HasPrefix(name, QueueDocuments) {
			close(*m.view.queuesChanged.Swap(new(make(chan struct{}))))
		}
	}
	m.changedDocuments = m.changedDocuments[:0]
}

// Document finds a document.
func (m *Machine) Document(name string) (*Document, bool) {
	d, ok := m.view.documents.Load(name)
	if !ok {
		return nil, false
	}
	return d.(*Document), true
}

// Documents are those whose names begin with a prefix, by name.
func (m *Machine) Documents(prefix string) []*Document {
	var all []*Document
	m.view.documents.Range(func(name, d any) bool {
		if strings.HasPrefix(name.(string), prefix) {
			all = append(all, d.(*Document))
		}
		return true
	})
	slices.SortFunc(all, func(a, b *Document) int { return strings.Compare(a.Name, b.Name) })
	return all
}
