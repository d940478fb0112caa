aggregate: purchase
topic: purchases.events
format: cloudevents
