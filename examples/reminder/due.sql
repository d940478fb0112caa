-- The query of your endpoint GET /invoices/{invoice}/reminders/{reminder}, whose two IDs are $1 and
-- $2. The endpoint answers with {"due": true} or {"due": false}.
SELECT EXISTS (SELECT FROM invoices WHERE id = $1 AND reminder_id = $2 AND status = 'open') AS due;
