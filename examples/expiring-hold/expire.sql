-- The statement of your endpoint POST /bookings/ID/expire. If it changes a row, write
-- booking.canceled in the same transaction. Answer 204 either way.
--
-- $1 is the booking's ID. $2 is the request's expiresAt, so the call for an old deadline changes
-- nothing. Use whole seconds, so that no rounding can make the two differ.
UPDATE bookings SET state = 'expired' WHERE id = $1 AND state = 'held' AND expires_at = $2;
