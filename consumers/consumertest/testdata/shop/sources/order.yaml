aggregate: order
topic: orders
created_by: placed
canceled_by: canceled
unique_by: { placed: once, canceled: once, noted: id }
