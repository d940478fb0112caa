destination: sendgrid
on: OrderCreated
base_url: https://api.sendgrid.com
request: { url: /v3/mail/send }
result:
  - succeeded: status == 202
undo: none
