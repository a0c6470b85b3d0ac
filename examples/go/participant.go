package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

const (
	retention    = 30 * 24 * time.Hour
	maxBodyBytes = 3 << 20 // the largest call to a saga as code
	longestWork  = 30 * time.Second
)

// Op answers one op of a contract with the payload of the branch.
type Op func(tx *sql.Tx, payload []byte) (result any, err error)

// Saga answers the calls of a saga as code, see asSaga.
type Saga func(body []byte) (status int, answer any)

// Inline answers the op "run" or "undo" of an inline step. It gets an idempotency key, which is the
// same for both ops, and the call, with the saga's payload and steps. It may be called more than once.
type Inline func(db *sql.DB, key string, call []byte) (result any, err error)

// Step is what a saga requests next. Set one of Contract, Inline, Signal, SleepMs and Undo. The
// success of a pivot is the decision to commit.
type Step struct {
	ID        string `json:"-"`
	Contract  string `json:"contract,omitempty"`
	Payload   any    `json:"payload,omitempty"`
	Pivot     bool   `json:"pivot,omitempty"`
	Inline    bool   `json:"inline,omitempty"`
	Signal    string `json:"signal,omitempty"`
	SleepMs   *int64 `json:"sleepMs,omitempty"`
	Undo      string `json:"undo,omitempty"`
	TimeoutMs int64  `json:"timeoutMs,omitempty"`
}

// Ended is a step that has ended. Refused is nil if it succeeded.
type Ended struct {
	Result  json.RawMessage `json:"result"`
	Refused *Refused        `json:"refused"`
}

// Participant serves the calls of an Assent coordinator: it checks their signature over the raw
// body, and answers after the COMMIT.
type Participant struct {
	DB        *sql.DB
	Key       *standardwebhooks.Webhook // the coordinator's signing key for this service
	Contracts map[string]map[string]Op  // by the name of the contract and of the op
	Sagas     map[string]Saga           // by the name of the contract
	Inline    map[[3]string]Inline      // by saga, step id and op
	purgedAt  atomic.Int64
}

// ServeHTTP serves POST /assent/{contract}/{op}.
func (p *Participant) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBodyBytes))
	if err != nil {
		answerError(w, http.StatusRequestEntityTooLarge, "body_too_large", err.Error())
		return
	}
	if err := p.Key.Verify(body, r.Header); err != nil {
		answerError(w, http.StatusUnauthorized, "signature_invalid", err.Error())
		return
	}
	begun, err := p.begun(r.Header)
	if err != nil {
		answerError(w, http.StatusUnauthorized, "signature_invalid", "assent-begun: "+err.Error())
		return
	}
	// The signed id says which call this is: gid/branch/contract/op/attempt.
	id := strings.Split(strings.ReplaceAll(r.Header.Get("webhook-id"), ":", "."), "/")
	if len(id) != 5 || id[2] != r.PathValue("contract") || id[3] != r.PathValue("op") {
		answerError(w, http.StatusBadRequest, "path_mismatch", "the path differs from the signed id")
		return
	}
	if saga, ok := p.Sagas[id[2]]; ok && id[3] == "next" {
		status, answer := saga(body)
		answerJSON(w, status, answer)
		return
	}
	call := Call{GID: id[0], Branch: id[1], Op: id[3]}
	if inline, ok := p.Inline[[3]string{id[2], call.Branch, call.Op}]; ok {
		result, err := inline(p.DB, call.GID+"/"+call.Branch, body)
		answerOutcome(w, id[2], call, result, err)
		return
	}
	op, ok := p.Contracts[id[2]][id[3]]
	if !ok {
		answerError(w, http.StatusNotFound, "op_unknown", id[2]+" does not serve "+id[3])
		return
	}
	// Work continues if the coordinator hangs up: its next call then finds the answer.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), longestWork)
	defer cancel()
	call.Expired = p.isExpired(begun, r.Header)
	result, err := runOnce(ctx, p.DB, call, func(tx *sql.Tx) (any, error) { return op(tx, body) })
	answerOutcome(w, id[2], call, result, err)
}

// answerOutcome answers with the result, the refusal or the error of a call.
func answerOutcome(w http.ResponseWriter, contract string, call Call, result any, err error) {
	var refused *Refused
	switch {
	case errors.As(err, &refused):
		answerError(w, http.StatusConflict, refused.Code, refused.Message)
	case err != nil:
		slog.Error("call failed", "contract", contract, "op", call.Op, "gid", call.GID, "error", err)
		answerError(w, http.StatusInternalServerError, "internal", "see the log")
	case result == nil:
		w.WriteHeader(http.StatusNoContent)
	default:
		answerJSON(w, http.StatusOK, result)
	}
}

// isExpired reports whether the rows of a transaction that began then may have been deleted. It
// also starts that deletion, at most once an hour.
func (p *Participant) isExpired(begun time.Time, header http.Header) bool {
	ended, err := p.endedBefore(header)
	if err != nil {
		return false
	}
	now := time.Now()
	expired := now.Add(-retention)
	if ended.Before(expired) {
		expired = ended
	}
	if last := p.purgedAt.Load(); now.Unix()-last >= 3600 && p.purgedAt.CompareAndSwap(last, now.Unix()) {
		go func() {
			// An hour, because the clocks of the coordinator and the database may differ.
			if err := purge(context.Background(), p.DB, expired.Add(-time.Hour)); err != nil {
				slog.Warn("old barrier rows were not deleted", "error", err)
			}
		}()
	}
	return begun.Before(expired)
}

// begun returns when the transaction of a call began.
func (p *Participant) begun(header http.Header) (time.Time, error) {
	text := header.Get("assent-begun")
	id, timestamp := "begun/"+header.Get("webhook-id"), header.Get("webhook-timestamp")
	return p.signedTime(text, id, timestamp, header.Get("assent-begun-signature"))
}

// endedBefore returns the time before which every transaction has ended.
func (p *Participant) endedBefore(header http.Header) (time.Time, error) {
	parts := strings.Split(header.Get("assent-ended-before"), " ")
	if len(parts) != 3 {
		return time.Time{}, errors.New("assent-ended-before needs three parts")
	}
	return p.signedTime(parts[0], "assent-ended-before", parts[1], parts[2])
}

// signedTime returns a time in milliseconds that has a signature of its own.
func (p *Participant) signedTime(text, id, timestamp, signature string) (time.Time, error) {
	signed := http.Header{}
	signed.Set("webhook-id", id)
	signed.Set("webhook-timestamp", timestamp)
	signed.Set("webhook-signature", signature)
	if err := p.Key.Verify([]byte(text), signed); err != nil {
		return time.Time{}, err
	}
	milliseconds, err := strconv.ParseInt(text, 10, 64)
	return time.UnixMilli(milliseconds), err
}

// answerError answers with a problem. Only a 409 with a code is a refusal; after any other error
// the coordinator calls again.
func answerError(w http.ResponseWriter, status int, code, message string) {
	answerJSON(w, status, Refused{code, message})
}

func answerJSON(w http.ResponseWriter, status int, value any) {
	w.Header().Set("content-type", "application/json")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(value)
}

// withPayload decodes the payload for an op. One that does not fit is refused.
func withPayload[P any](work func(tx *sql.Tx, payload P) (any, error)) Op {
	return func(tx *sql.Tx, text []byte) (any, error) {
		var payload P
		if err := json.Unmarshal(text, &payload); err != nil {
			return nil, &Refused{"payload_invalid", err.Error()}
		}
		return work(tx, payload)
	}
}

// asSaga decodes the input of a saga and the steps that have ended. The function answers with the
// next step, or with a result or a refusal.
func asSaga[P any](function func(payload P, steps map[string]*Ended) (status int, answer any)) Saga {
	return func(body []byte) (int, any) {
		var call struct {
			Payload P                 `json:"payload"`
			Steps   map[string]*Ended `json:"steps"`
		}
		if err := json.Unmarshal(body, &call); err != nil {
			return http.StatusConflict, &Refused{"payload_invalid", err.Error()}
		}
		return function(call.Payload, call.Steps)
	}
}

// next names the next steps of a saga, which run side by side.
func next(steps ...Step) (int, any) {
	return http.StatusAccepted, map[string]any{"steps": stepsByID(steps)}
}

// stepsByID is encoded as an object that keeps the order of the steps. A map would sort them.
type stepsByID []Step

func (steps stepsByID) MarshalJSON() ([]byte, error) {
	text := []byte{'{'}
	for i, step := range steps {
		if i > 0 {
			text = append(text, ',')
		}
		id, _ := json.Marshal(step.ID)
		content, err := json.Marshal(step)
		if err != nil {
			return nil, err
		}
		text = append(append(append(text, id...), ':'), content...)
	}
	return append(text, '}'), nil
}
