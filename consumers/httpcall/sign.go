package httpcall

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"

	"github.com/ebbline/ebb/consumers/config"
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
	c := aws.Credentials{AccessKeyID: live.AWS.AccessKeyID, SecretAccessKey: live.AWS.SecretAccessKey, SessionToken: live.AWS.SessionToken}
	if c.AccessKeyID == "" {
		var err error
		c, err = s.aws.retrieve(ctx, live.AWS.Region)
		if err != nil && ctx.Err() != nil {
			failure := toError(ctx, r.URL.Host, err)
			failure.Detail = "waiting for AWS credentials"
			return failure
		} else if err != nil {
			return &Error{Kind: KindSetup, Detail: "the default AWS credential chain has no usable credentials; check it, or set keys in auth.aws"}
		}
	}
	signature, err := signAWS(ctx, r, body, c, live.AWS)
	if err != nil {
		return &Error{Kind: KindSetup, Detail: "failed to sign the request; check auth.aws"}
	}
	live.Secrets = append(live.Secrets, c.SecretAccessKey, c.SessionToken, signature)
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

// signAWS signs a request with AWS Signature Version 4 and returns the signature.
func signAWS(ctx context.Context, r *http.Request, body []byte, c aws.Credentials, scope *config.AWSSigning) (string, error) {
	// Proxies may rewrite the trace context, so it is not signed.
	if trace, ok := r.Header["Traceparent"]; ok {
		delete(r.Header, "Traceparent")
		defer func() { r.Header["Traceparent"] = trace }()
	}
	// The signer rebuilds the query with net/url, which drops parameters that contain a semicolon.
	r.URL.RawQuery = strings.ReplaceAll(r.URL.RawQuery, ";", "%3B")
	sum := sha256.Sum256(body)
	hash := hex.EncodeToString(sum[:])
	r.Header.Set("X-Amz-Content-Sha256", hash) // required by S3 and OpenSearch Serverless
	// A new signer has no cached signing key, which would outlive a corrected secret.
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = scope.Service == "s3" })
	err := signer.SignHTTP(ctx, c, r, hash, scope.Service, scope.Region, time.Now())
	_, signature, _ := strings.Cut(r.Header.Get("Authorization"), "Signature=")
	return signature, err
}

// awsChain is the AWS SDK's default credential chain, loaded on first use. The SDK caches and
// refreshes the credentials.
type awsChain struct {
	mu       sync.Mutex
	provider aws.CredentialsProvider
}

func (c *awsChain) retrieve(ctx context.Context, region string) (aws.Credentials, error) {
	provider, err := c.load(ctx, region)
	if err != nil {
		return aws.Credentials{}, err
	}
	credentials, err := provider.Retrieve(ctx)
	if err != nil && ctx.Err() == nil {
		c.reset()
	}
	return credentials, err
}

func (c *awsChain) load(ctx context.Context, region string) (aws.CredentialsProvider, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.provider == nil {
		cfg, err := awsconfig.LoadDefaultConfig(ctx, awsconfig.WithRegion(region),
			awsconfig.WithCredentialsCacheOptions(func(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = time.Minute }))
		if err != nil {
			return nil, err
		}
		c.provider = cfg.Credentials
	}
	return c.provider, nil
}

// reset discards the chain, because the SDK reads credential files only when it is loaded.
func (c *awsChain) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.provider = nil
}
