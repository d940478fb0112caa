# UPS: create a US Ground shipment, and void it on compensation
#
# Checked against UPS's OpenAPI file. It has not been run against the live service.
# UPS_URL is https://onlinetools.ups.com, or https://wwwcie.ups.com for tests.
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
        ShipTo:
          Name: "{{ cut(event.metadata.name, 35) }}"
          Address:
            AddressLine: ["{{ event.metadata.street }}"]
            City: "{{ event.metadata.city }}"
            StateProvinceCode: "{{ event.metadata.state }}"
            PostalCode: "{{ event.metadata.postalCode }}"
            CountryCode: US
        PaymentInformation: { ShipmentCharge: [{ Type: "01", BillShipper: { AccountNumber: *account } }] }
        Service: { Code: "03" } # Ground
        Package:
          - Packaging: { Code: "02" } # your own box
            PackageWeight: { UnitOfMeasurement: { Code: LBS }, Weight: "{{ event.metadata.weightLbs }}" }
            ReferenceNumber: [{ Value: "{{ text(event.orderId) }}" }]
      LabelSpecification: { LabelImageFormat: { Code: GIF }, LabelStockSize: { Height: "6", Width: "4" } }
result:
  - rejected: status == 400 && response.response.errors.exists(e, e.code == "120802") # UPS cannot deliver to the address
  - succeeded: has(response.ShipmentResponse.ShipmentResults.ShipmentIdentificationNumber)
undo:
  method: DELETE
  url: /shipments/v2409/void/cancel/{{ response.ShipmentResponse.ShipmentResults.ShipmentIdentificationNumber }}
  result:
    - succeeded: status == 400 && response.response.errors.exists(e, e.code == "190117") # already voided
    - succeeded: response.VoidShipmentResponse.SummaryResult.Status.Code == "1"
