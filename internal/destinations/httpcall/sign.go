package httpcall

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/destinations/config"
)

// sign adds the destination's signature, if any, to a request that will be sent with body. It adds
// what a response must not reveal to live.Secrets.
func (s *Sender) sign(ctx context.Context, r *http.Request, body []byte, key string, live *config.Connection) *Error {
	if live.WebhookKeys != nil {
		live.Secrets = append(live.Secrets, signWebhook(r.Header, body, key, live.WebhookKeys)...)
	}
	if live.AWS == nil {
		return nil
	}
	if s.cfg.AWS == nil {
		return &Error{Kind: KindSetup, Detail: "this program cannot sign requests for auth.aws"}
	}
	signing, err := s.cfg.AWS.WithCredentials(ctx, *live.AWS)
	if err != nil && ctx.Err() != nil {
		failure := toError(ctx, r.URL.Host, err)
		failure.Detail = "waiting for AWS credentials"
		return failure
	}
	if err != nil {
		return &Error{Kind: KindSetup, Detail: "the default AWS credential chain has no usable credentials; check it, or set keys in auth.aws"}
	}
	signature, err := s.cfg.AWS.Sign(ctx, r, body, signing)
	if err != nil {
		return &Error{Kind: KindSetup, Detail: "failed to sign the request; check auth.aws"}
	}
	live.Secrets = append(live.Secrets, signing.SecretAccessKey, signing.SessionToken, signature)
	return nil
}

// signWebhook sets the headers of https://www.standardwebhooks.com, with one symmetric signature
// per key, and returns the signatures.
func signWebhook(header http.Header, body []byte, id string, keys [][]byte) (signatures []string) {
	timestamp := strconv.FormatInt(time.Now().Unix(), 10)
	for _, key := range keys {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(id + "." + timestamp + "."))
		mac.Write(body)
		signatures = append(signatures, base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	}
	header.Set("Webhook-Id", id)
	header.Set("Webhook-Timestamp", timestamp)
	header.Set("Webhook-Signature", "v1,"+strings.Join(signatures, " v1,"))
	return signatures
}
