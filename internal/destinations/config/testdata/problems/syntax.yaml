destination: a
on: [OrderCreated
base_url: http://h
