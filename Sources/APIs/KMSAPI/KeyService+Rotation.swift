import AWSWire
import EventModel
import KeyManagement
import SansIO
import ServiceKit

/// Rotation (spec: kms §2).
extension KeyService {
    private static let maximumOnDemandRotations: Int = 25

    var rotationOperations: [DeclaredOperation] {
        [
            managing("EnableKeyRotation", audit: .change("KeyId RotationPeriodInDays")) {
                $0.integer("RotationPeriodInDays", range: 90...2_560) ?? 365
            }
            .condition("kms:RotationPeriodInDays") { "\($0.fields)" }
            .run { [self] request, respond in
                change(request.address, respond) { key throws(AWSError) in
                    try key.requireEnabled(request.address)
                    key.rotation = ManagedKey.Rotation(
                        days: request.fields,
                        since: key.rotation?.since ?? request.call.now
                    )
                }
            },
            managing("DisableKeyRotation").run { [self] request, respond in
                change(request.address, respond) { key throws(AWSError) in
                    try key.requireEnabled(request.address)
                    key.rotation = nil
                }
            },
            managing("GetKeyRotationStatus", audit: .read).returning(rotationStatus),
            managing("RotateKeyOnDemand").run(rotateOnDemand),
        ]
    }

    private func rotationStatus(_ request: Request<ResourceKey, Void>) throws(AWSError) -> JSONObject? {
        let (address, key) = (request.address, try key(request.address))
        let rotation = key.state.deletionDate == nil ? key.rotation : nil
        var output: JSONObject = ["KeyId": .string(address.kmsARN), "KeyRotationEnabled": .bool(rotation != nil)]
        output.put("RotationPeriodInDays", rotation.map { JSONValue.integer($0.days) })
        output.put("NextRotationDate", rotation?.next.jsonSeconds)
        return output
    }

    private func rotateOnDemand(_ request: Request<ResourceKey, Void>, _ respond: @escaping Respond) {
        let address = request.address
        catalog.rotate(address) { key throws(AWSError) in
            try key.requireEnabled(address)
            guard key.onDemandRotations < Self.maximumOnDemandRotations else {
                throw AWSError(.limitExceeded, "A key can be rotated on demand \(Self.maximumOnDemandRotations) times.")
            }
            key.onDemandRotations += 1
        } completion: {
            respond($0.map { _ in ["KeyId": .string(address.kmsARN)] })
        }
    }
}
