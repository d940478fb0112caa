-- This psql script fills in an answer sheet from a provider's report. It reads sheet.csv and charges.csv, and writes answers.csv.
-- Adapt steps 1 to 4 to your report. README.md says which report to download.
\set ON_ERROR_STOP on

-- Step 1: Load both files.
--
-- Change the columns of charges to those of your report, and orders to your service's table. If the report's times have no offset,
-- first name its time zone, as in SET TIME ZONE 'Asia/Singapore'. If its dates start with the day, add SET datestyle = 'DMY'.

DISCARD TEMP; -- the tables of an earlier sheet
SET jit = off; -- compiling the join would take longer than running it

CREATE TEMP TABLE sheet (
  question text, aggregate_id text, event_id text, idempotency_key text, amount numeric, currency text,
  sent_from timestamptz, sent_until timestamptz, other_calls int, needs text, answer text, response text
);
\copy sheet FROM 'sheet.csv' CSV HEADER

CREATE TEMP TABLE charges (id text, reference text, created timestamptz, amount numeric, currency text, status text, decline_code text);
\copy charges FROM 'charges.csv' CSV HEADER

-- An indexed copy keeps the join fast. PostgreSQL hashes the list of an IN only if it fits in work_mem, and otherwise scans it for each row.
CREATE TEMP TABLE order_ids AS SELECT id::text FROM orders;
CREATE INDEX ON order_ids (id);
CREATE INDEX ON sheet (idempotency_key);

-- Step 2: Say what a row means.
--
-- The reference is the order's ID or the idempotency key, and the amount is in major units, such as 12.50. Look at every value of each
-- column that could report a failure, because some providers show a decline only as a code. Keep all rows, and leave the outcome null
-- for refunds, fees and any others that you are not sure of.
--
-- The response must have the ID that the destination returned to Ebb, which step 4 checks. If that is a JSON number, write id::bigint.

DROP TABLE IF EXISTS pg_temp.report CASCADE;
CREATE TEMP TABLE report AS
SELECT DISTINCT reference, created, amount, upper(currency) AS currency, jsonb_build_object('id', id) AS response,
  CASE
    WHEN status = 'paid' AND decline_code IS NULL THEN 'happened'
    WHEN status = 'failed' THEN 'rejected'
  END AS outcome
FROM charges;

CREATE INDEX ON report (reference);
ANALYZE sheet, order_ids, report;

-- Step 3: Account for the rows that match no order.
--
-- Each must be something else, such as a fee or another shop's charge. If a row is one of your calls under a shortened or reformatted
-- reference, correct the reference in step 2, or answer for the calls by hand. If the references are idempotency keys, the list also
-- has the calls that are not in doubt. Look a few of them up with `ebb why`.

CREATE OR REPLACE TEMP VIEW unmatched AS
SELECT * FROM report
WHERE NOT EXISTS (SELECT FROM order_ids WHERE order_ids.id = report.reference)
  AND NOT EXISTS (SELECT FROM sheet WHERE sheet.idempotency_key = report.reference);

SELECT * FROM unmatched;

-- Step 4: State what you know about the report.
--
-- Take its period and its length from the provider, because the file cannot show that it is cut off. Nor can any check find a
-- single row that the provider lists much later than its neighbors, so allow for that in ends_at.
--
-- Also choose a late call in the report that Ebb has completed. Run `ebb saga show ID --calls` for its order, and copy its time and
-- response FROM EBB, NOT FROM THE REPORT. The script compares them with the report's, for two reasons:
--
--   - A report's ID may be something else. For example, a balance report has txn_3 there, and the charge's ch_9 in another column. A
--     refund of txn_3 would fail, or pass for one that is no longer needed. That would show only weeks later, so a mismatch leaves
--     the answers blank, and is not merely a warning.
--   - If the report's times are read in the wrong zone, a report that lags can look complete.
--
-- only_destination is false if two of your destinations charge an order at that provider, such as for a deposit and a balance. It is
-- also false if your staff do, or if another shop with the same IDs uses the account. The script then trusts only a row that has the
-- call's idempotency key.

CREATE OR REPLACE TEMP VIEW facts AS SELECT
  timestamptz '2026-01-05 08:00+00' AS starts_at, -- the report has every call from this time
  timestamptz '2026-01-05 11:00+00' AS ends_at,   -- until this time; subtract how long a call may take to be listed
  912 AS report_rows,                             -- the number of distinct rows, according to the provider
  0 AS unmatched_rows,                            -- the number of rows that you have accounted for in step 3
  '977' AS known_reference,                       -- the completed call's order ID or idempotency key, as in the report
  timestamptz '2026-01-05 09:30Z' AS known_time,  -- its time, according to Ebb
  jsonb '{"id": "ch_9"}' AS known_response,       -- its response, according to Ebb
  false AS unfiltered,                            -- true if the report covers every payment method and sub-account
  false AS whole_references,                      -- true if you know that the provider never shortens a reference
  false AS only_destination;                      -- true if nothing else makes such calls with these IDs there

-- Step 5: Join the sheet and the report.

CREATE OR REPLACE TEMP VIEW checks AS SELECT
  EXISTS (SELECT FROM report WHERE reference = known_reference AND known_response @> response) AS has_known_call,
  EXISTS (SELECT FROM report WHERE reference = known_reference AND abs(extract(epoch FROM created - known_time)) < 300) AS has_right_times,
  (SELECT min(created) FROM report) AS first_row_at,
  report_rows = (SELECT count(DISTINCT id) FROM charges) AS has_all_rows,
  unmatched_rows = (SELECT count(*) FROM unmatched) AS is_accounted_for,
  EXISTS (SELECT FROM sheet JOIN report ON reference IN (idempotency_key, aggregate_id)) AS has_any_match,
  (SELECT max(length(id)) FROM order_ids) AS longest_id
FROM facts;

-- Only a call like yours shows that the report has caught up. Fees, card checks and scheduled payments may be listed sooner.
CREATE OR REPLACE TEMP VIEW latest AS
SELECT currency, max(created) AS created
FROM report
JOIN (SELECT id FROM order_ids UNION SELECT idempotency_key FROM sheet UNION SELECT known_reference FROM facts) AS yours ON yours.id = reference
CROSS JOIN facts
WHERE outcome = 'happened' AND (amount > 0 OR currency = 'NONE') AND created <= ends_at
GROUP BY currency;

CREATE OR REPLACE TEMP VIEW nameless AS
SELECT currency, amount, max(created) AS created FROM report
WHERE outcome = 'happened' AND coalesce(reference, '') = ''
GROUP BY currency, amount;

-- For each call, gap says why the report might lack its row. The five minutes allow for the provider's clock.
-- The report needs an earlier row too, because an export that is capped at its newest rows has a later success and still lacks the call.
CREATE OR REPLACE TEMP VIEW calls AS
SELECT s.*,
  CASE
    WHEN has_all_rows IS NOT TRUE THEN 'the number of rows differs from report_rows'
    WHEN is_accounted_for IS NOT TRUE THEN 'the number of unmatched rows differs from unmatched_rows'
    WHEN NOT has_any_match THEN 'no row matches the sheet, so this may be the wrong report'
    WHEN NOT unfiltered THEN 'the report may omit a payment method or sub-account'
    WHEN NOT has_right_times THEN 'the report lacks the known call at known_time, so check the time zone and the date format'
    WHEN NOT EXISTS (SELECT FROM order_ids WHERE id = aggregate_id) THEN 'the order is not in your table'
    WHEN (starts_at <= sent_from AND sent_until <= ends_at) IS NOT TRUE THEN 'the period of the report does not cover the call'
    WHEN (first_row_at < sent_from) IS NOT TRUE THEN 'the report has no earlier row, so it may be cut off'
    WHEN s.currency IS NULL THEN 'the call has no currency'
    WHEN (latest.created > sent_until + interval '5 minutes') IS NOT TRUE THEN 'the report has no later success in this currency'
    WHEN nameless.created >= sent_from - interval '5 minutes' THEN 'a success of this amount has no reference, and may be the call'
  END AS gap,
  -- For example, a row for order 104 may be meant for order 1042.
  EXISTS (
    SELECT FROM generate_series(1, length(aggregate_id) - 1) AS n
    JOIN report ON reference IN (left(aggregate_id, n), right(aggregate_id, n))
  ) AS has_shorter_row
FROM sheet s
LEFT JOIN latest ON latest.currency = upper(s.currency)
LEFT JOIN nameless ON nameless.currency = upper(s.currency) AND nameless.amount = s.amount
CROSS JOIN facts
CROSS JOIN checks;

-- A call keeps its answer only if why_blank is null.
CREATE OR REPLACE TEMP VIEW joined AS
SELECT c.question, c.aggregate_id, coalesce(r.outcome, 'not-happened') AS answer,
  CASE WHEN r.outcome = 'happened' AND has_known_call THEN r.response END AS response,
  CASE
    WHEN c.needs <> '' AND NOT has_known_call THEN 'the report lacks known_response, so check the ID column in step 2'
    WHEN count(*) OVER (PARTITION BY c.question) > 1 THEN 'the report has several rows for the call'
    WHEN NOT whole_references AND has_shorter_row THEN 'a shortened reference may be meant for this order'
    WHEN r.reference IS NULL THEN gap
    WHEN (r.amount = c.amount AND r.currency = upper(c.currency)) IS NOT TRUE THEN 'the amount or currency differs'
    -- A row that names only the order could be about another call.
    WHEN by_order AND NOT whole_references AND length(r.reference) < longest_id THEN 'the row may be meant for a longer order ID'
    WHEN by_order AND (c.other_calls > 0 OR NOT only_destination) THEN 'the row may be about another call of the order'
    WHEN by_order AND NOT has_right_times THEN 'the report lacks the known call at known_time, so check the time zone and the date format'
    WHEN by_order AND (r.created >= c.sent_from - interval '5 minutes') IS NOT TRUE THEN 'the row may be older than the call'
    -- A later attempt may have succeeded.
    WHEN r.outcome = 'rejected' THEN gap
    WHEN r.outcome IS DISTINCT FROM 'happened' THEN 'step 2 gives the row no outcome of happened or rejected'
    WHEN c.needs <> '' AND r.response::text !~ '[0-9]' THEN 'the ID of the row has no digit, so it may be a placeholder'
  END AS why_blank
FROM calls c
LEFT JOIN report r ON r.reference IN (c.idempotency_key, c.aggregate_id)
CROSS JOIN LATERAL (SELECT r.reference = c.aggregate_id AS by_order) AS matched
CROSS JOIN facts
CROSS JOIN checks;

CREATE OR REPLACE TEMP VIEW answers AS
SELECT DISTINCT question, aggregate_id,
  CASE WHEN why_blank IS NULL THEN answer END AS answer,
  CASE WHEN why_blank IS NULL THEN response END AS response,
  why_blank
FROM joined;

SELECT answer, why_blank, count(*) FROM answers GROUP BY answer, why_blank;
\copy (SELECT * FROM answers) TO 'answers.csv' CSV HEADER
