aggregate: booking
outbox: { table: tickets.outbox }
created_by: booking.held
canceled_by: booking.canceled
unique_by: { booking.held: once, deadline.set: $.expiresAt, booking.confirmed: once, booking.canceled: once }
