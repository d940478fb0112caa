// Package health records in the database what only running services can observe, so that a status
// check in any process can read it.
//
//	ebb.consumer_lag   partitions with unread records, and since when their offset has not advanced
//
// All ages are measured with the database's clock. Package inspect turns the data into problems.
package health
