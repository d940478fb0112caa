// Package ebb runs Ebb inside your program, beside your Go handlers. Production is then PostgreSQL, Kafka and that program.
//
//	client := consumers.NewClient(consumers.Config{})
//	consumers.Add(client, "charge", charge{})
//	err := ebb.Run(ctx, client)
//
// `ebb init DIR --handler NAME` writes such a program, together with its deployment. Package
// [github.com/ebbline/ebb/consumers] explains how to write a handler.
//
// The service that writes your events does not import this package. It needs only
// [github.com/ebbline/ebb/producer/outbox], and none of Ebb's secrets.
//
// # Settings
//
// [Run] takes its connections, logger and grace period from the client's Config. It reads the other variables of
// `ebb run all`, such as EBB_HTTP and EBB_USERS, from the environment.
//
// The process is yours, so Run changes none of its settings, and handles no signal. The ebb command sets GOGC to 400 for
// itself, because Ebb's allocations are short-lived. Your program uses less processor time if you do the same.
//
// The Prometheus client imports package expvar, which adds /debug/vars to [net/http.DefaultServeMux]. Ebb never serves that mux.
//
// # Deployment
//
// Deploy code and files together. If EBB_CHECK_FILES names a project's directory, Run only checks its destination files
// against the handlers, and returns. A deployment runs the new program in that way before it changes anything.
//
// The check is a variable and not a function, so that no main function can forget it. Such a program would start to serve
// when the deployment meant to check it.
package ebb
