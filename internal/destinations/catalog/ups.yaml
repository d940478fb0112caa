# UPS: create a US Ground shipment, and void it on compensation
#
# Checked against UPS's OpenAPI file. It has not been run against the live service.
# UPS_URL is https://onlinetools.ups.com, or https://wwwcie.ups.com for tests.
#
# This file ships a single package within the US. UPS limits the length of each field, and no value is ever cut.
destination: ups
on: OrderCreated
base_url: "${env:UPS_URL}/api"
auth:
  oauth2:
    token_url: "${env:UPS_URL}/security/v1/oauth/token"
    client_id: "${env:UPS_CLIENT_ID}"
    client_secret: "${env:UPS_CLIENT_SECRET}"
idempotent: false # a lost response parks the step: search for the order ID at UPS
# The label shows the address. To print it, use Label Recovery with the tracking number.
redact: { body: [$..ShipTo, $..ShippingLabel] }
request:
  url: /shipments/v2409/ship
  body:
    ShipmentRequest:
      Request: { RequestOption: validate }
      Shipment:
        Shipper: # replace
          Name: Example Shop
          ShipperNumber: &account A1B2C3
          Address: { AddressLine: [1 Main St], City: Atlanta, StateProvinceCode: GA, PostalCode: "30303", CountryCode: US }
        # A long name or street continues on the next line. A value that still does not fit parks the step.
        ShipTo:
          Name: "{{ wrap(text(event.metadata.name), 35, 2)[0] }}"
          AttentionName: "{{ wrap(text(event.metadata.name), 35, 2)[?1] }}"
          Address:
            AddressLine: "{{ wrap(text(event.metadata.street), 35, 3) }}"
            City: "{{ fit(event.metadata.city, 1, 30) }}"
            StateProvinceCode: "{{ fit(event.metadata.state, 1, 5) }}"
            PostalCode: "{{ fit(text(event.metadata.postalCode).replace('-', '').replace(' ', ''), 5, 9) }}"
            CountryCode: US
        PaymentInformation: { ShipmentCharge: [{ Type: "01", BillShipper: { AccountNumber: *account } }] }
        Service: { Code: "03" } # Ground
        Package:
          - Packaging: { Code: "02" } # your own box
            PackageWeight:
              UnitOfMeasurement: { Code: LBS }
              # UPS accepts five characters, so a longer weight is rounded up to a tenth of a pound.
              Weight: >-
                {{ size(text(event.metadata.weightLbs)) <= 5 ? text(event.metadata.weightLbs) :
                   fit(fixed(round(number(event.metadata.weightLbs), 1, 'up'), 1), 1, 5) }}
            # A UUID fits without its hyphens. Any other long ID continues in a second reference.
            ReferenceNumber:
              - $for: >-
                  part in wrap(text(event.orderId).matches("^[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}$")
                    ? text(event.orderId).replace("-", "") : text(event.orderId), 35, 2)
                Value: "{{ part }}"
      LabelSpecification: { LabelImageFormat: { Code: GIF }, LabelStockSize: { Height: "6", Width: "4" } }
result:
  - rejected: status == 400 && response.response.errors.exists(e, e.code == "120802") # UPS cannot deliver to the address
  - succeeded: has(response.ShipmentResponse.ShipmentResults.ShipmentIdentificationNumber)
undo:
  idempotent: { window: forever, across_credentials: true } # a shipment can be voided only once
  method: DELETE
  url: /shipments/v2409/void/cancel/{{ response.ShipmentResponse.ShipmentResults.ShipmentIdentificationNumber }}
  result:
    - succeeded: status == 400 && response.response.errors.exists(e, e.code == "190117") # already voided
    - succeeded: response.VoidShipmentResponse.SummaryResult.Status.Code == "1"
