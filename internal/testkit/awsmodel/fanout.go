package awsmodel

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"io"
	"maps"
	"path"
	"slices"
	"time"
)

const (
	registrationTime     = 3 * time.Second
	resubscribeAfter     = 5 * time.Second
	subscriptionLifetime = 5 * time.Minute
	heartbeatInterval    = 5 * time.Second
	pushInterval         = 200 * time.Millisecond
)

func (in *request) consumer() string {
	if in.ConsumerARN != "" {
		return path.Base(in.ConsumerARN)
	}
	return in.ConsumerName
}

// consumer returns nil for a name that is not registered.
func (st *Stream) consumer(name string) Object {
	registered, ok := st.consumers[name]
	if !ok {
		return nil
	}
	status := "ACTIVE"
	if st.service.now().Sub(registered) < registrationTime {
		status = "CREATING"
	}
	return Object{"ConsumerName": name, "ConsumerARN": st.ARN() + "/consumer/" + name, "ConsumerStatus": status, "ConsumerCreationTimestamp": registered.Unix()}
}

func (st *Stream) listConsumers(*request) any {
	all := []Object{}
	for _, name := range slices.Sorted(maps.Keys(st.consumers)) {
		all = append(all, st.consumer(name))
	}
	return Object{"Consumers": all}
}

func (st *Stream) register(in *request) any {
	if st.consumer(in.ConsumerName) != nil {
		return inUse
	}
	st.consumers[in.ConsumerName] = st.service.now()
	return Object{"Consumer": st.consumer(in.ConsumerName)}
}

func (st *Stream) describeConsumer(in *request) any {
	if c := st.consumer(in.consumer()); c != nil {
		return Object{"ConsumerDescription": c}
	}
	return notFound
}

func (st *Stream) deregister(in *request) any {
	if st.consumer(in.consumer()) == nil {
		return notFound
	}
	delete(st.consumers, in.consumer())
	return ""
}

// subscription is one successful call of SubscribeToShard.
type subscription struct {
	stream      *Stream
	shard       *shard
	consumer    string
	at          place
	begun, sent time.Time
}

func (st *Stream) subscribe(ctx context.Context, in *request) any {
	name, sh, now := in.consumer(), st.shard(in.ShardID), st.service.now()
	switch c := st.consumer(name); {
	case c == nil || sh == nil:
		return notFound
	case c["ConsumerStatus"] != "ACTIVE" || now.Sub(sh.subscribed[name]) < resubscribeAfter:
		return inUse
	}
	at, ok := st.seek(sh, in.StartingPosition)
	if !ok {
		return invalidArgument
	}
	sh.subscribed[name] = now
	r, w := io.Pipe()
	go (&subscription{stream: st, shard: sh, consumer: name, at: at, begun: now}).push(ctx, w)
	return r
}

func (sub *subscription) push(ctx context.Context, w io.WriteCloser) {
	defer w.Close()
	defer context.AfterFunc(ctx, func() { _ = w.Close() })()
	for message, more := Event("initial-response", Object{}), true; ; message, more = sub.next() {
		if message != "" {
			if _, err := io.WriteString(w, message); err != nil {
				return
			}
		}
		if !more {
			return
		}
		select {
		case <-time.After(pushInterval):
		case <-ctx.Done():
			return
		}
	}
}

// next returns the message that is due, if any, and whether the subscription continues.
func (sub *subscription) next() (_ string, more bool) {
	st, sh, s := sub.stream, sub.shard, sub.stream.service
	defer s.lock()()
	switch now := s.now(); {
	case s.streams[st.name] != st || sh.expired || st.consumer(sub.consumer) == nil:
		return exception(notFound), false
	case !sh.subscribed[sub.consumer].Equal(sub.begun):
		return exception(inUse), false
	case now.Sub(sub.begun) >= subscriptionLifetime:
		return "", false
	case sub.at == place{next: len(sh.log)} && sh.end == nil && now.Sub(sub.sent) < heartbeatInterval:
		return "", true
	case s.chance.Float64() < s.options.Faults:
		return []string{"", exception(internalFailure)}[s.chance.IntN(2)], false
	}
	page, _, ended := st.read(sh, &sub.at, 0)
	switch sub.sent = s.now(); {
	case ended:
		page["ContinuationSequenceNumber"] = nil
	case sub.at.next > 0:
		page["ContinuationSequenceNumber"] = sh.log[sub.at.next-1].continuation.String()
	case len(sh.log) > 0 && sh.log[0].record != nil && sh.log[0].number == sh.start:
		return "", true // no number precedes the first record, so no empty event can
	default:
		sh.numbers.startIsUsed = true
		page["ContinuationSequenceNumber"] = sh.start.String()
	}
	return Event("SubscribeToShardEvent", page), !ended
}

// Event returns an event in AWS's event stream encoding.
func Event(kind string, payload Object) string {
	body, _ := json.Marshal(payload) // an empty payload fails the test that passed a bad one
	return message(body, ":message-type", "event", ":event-type", kind)
}

func exception(kind failure) string {
	return message([]byte(`{"message":"from the model of AWS"}`), ":message-type", "exception", ":exception-type", string(kind)+"Exception")
}

// message takes the names and values of the headers in turns.
func message(payload []byte, headers ...string) string {
	const stringType, framingBytes = 7, 16
	var head []byte
	for pair := range slices.Chunk(headers, 2) {
		head = append(append(append(head, byte(len(pair[0]))), pair[0]...), stringType)
		head = append(binary.BigEndian.AppendUint16(head, uint16(len(pair[1]))), pair[1]...)
	}
	m := binary.BigEndian.AppendUint32(nil, uint32(framingBytes+len(head)+len(payload)))
	m = binary.BigEndian.AppendUint32(m, uint32(len(head)))
	m = append(append(binary.BigEndian.AppendUint32(m, crc32.ChecksumIEEE(m)), head...), payload...)
	return string(binary.BigEndian.AppendUint32(m, crc32.ChecksumIEEE(m)))
}
