import AWSWire
import Authorization
import EventModel
import KeyManagement
import SansIO
import ServiceHosting
import ServiceKit

/// Rotation (spec: kms §2).
extension KeyService {
    private static let maximumOnDemandRotations: Int = 25

    func enableRotation(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        var input = ConstraintChecker(call.input)
        let days = input.integer("RotationPeriodInDays", range: 90...2_560) ?? 365
        try input.finish()
        let context: ConditionValues = [("kms:RotationPeriodInDays", ["\(days)"])]
        let address = try ownKey(for: "EnableKeyRotation", call, context: context).address
        change(address, respond) { key throws(AWSError) in
            try key.requireEnabled(address)
            key.rotation = ManagedKey.Rotation(days: days, since: key.rotation?.since ?? call.now)
        }
    }

    func disableRotation(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let address = try ownKey(for: "DisableKeyRotation", call).address
        change(address, respond) { key throws(AWSError) in
            try key.requireEnabled(address)
            key.rotation = nil
        }
    }

    func rotationStatus(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let (address, key) = try ownKey(for: "GetKeyRotationStatus", call)
        let rotation = key.state.deletionDate == nil ? key.rotation : nil
        var output: JSONObject = ["KeyId": .string(address.kmsARN), "KeyRotationEnabled": .bool(rotation != nil)]
        output.put("RotationPeriodInDays", rotation.map { JSONValue.integer($0.days) })
        output.put("NextRotationDate", rotation?.next.jsonSeconds)
        respond(.success(output))
    }

    func rotateOnDemand(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let address = try ownKey(for: "RotateKeyOnDemand", call).address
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
