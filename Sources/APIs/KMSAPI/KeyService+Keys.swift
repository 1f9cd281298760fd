import AWSWire
import Authorization
import EventModel
import KeyManagement
import Router
import SansIO
import ServiceHosting
import ServiceKit

/// Keys and their states (spec: kms §2).
extension KeyService {
    static let algorithm: String = "SYMMETRIC_DEFAULT"
    /// The fields of CreateKey that have one supported value.
    private static let fixedFields: [(name: String, value: String)] = [
        ("KeySpec", algorithm), ("CustomerMasterKeySpec", algorithm), ("KeyUsage", "ENCRYPT_DECRYPT"),
        ("Origin", "AWS_KMS"),
    ]

    func createKey(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        var input = ConstraintChecker(call.input)
        var key = ManagedKey(created: call.now)
        key.description = input.string("Description", length: 0...8_192) ?? ""
        key.policy = input.string("Policy", length: 1...131_072)
        let mayLockOut = input.bool("BypassPolicyLockoutSafetyCheck") ?? false
        for (name, value) in Self.fixedFields where input.string(name) ?? value != value {
            throw AWSError(.unsupported, "Busbar supports only the \(name) \(value).")
        }
        try input.finish()
        try refuse(["MultiRegion", "CustomKeyStoreId", "XksKeyId"], in: call)
        key.tags = try tags(in: call, required: false)
        let context = key.tags.requestContext + Self.lockoutContext(mayLockOut) + ManagedKey.conditionKeys
        try authorize(call, "CreateKey", on: call.anyResource, context: context)
        if !key.tags.isEmpty { try authorize(call, "TagResource", on: call.anyResource, context: context) }
        let id = EventID.make(using: &router.context.generator)
        let address = catalog.keys.key(id, of: call.caller.account, region: call.region)
        try checkPolicy(of: key, at: address, mayLockOut: mayLockOut, call)
        catalog.create(key, at: address) { result in
            respond(result.map { Self.metadata($0, address) }.mapError { AWSError($0) })
        }
    }

    func describeKey(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let (address, key) = try key(name(in: "KeyId", call), for: "DescribeKey", call)
        respond(.success(Self.metadata(key, address)))
    }

    func listKeys(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let page = try KeyPage(call, defaultLimit: 100)
        try authorize(call, "ListKeys", on: call.anyResource)
        let output = page.output("Keys", catalog.keys.names(of: call.caller.account, region: call.region)) { id in
            let address = catalog.keys.key(id, of: call.caller.account, region: call.region)
            return .object(["KeyId": .string(id), "KeyArn": .string(address.kmsARN)])
        }
        respond(.success(output))
    }

    func enableKey(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let address = try ownKey(for: "EnableKey", call).address
        change(address, respond) { key throws(AWSError) in
            try key.requireNoDeletion(address)
            if key.state != .enabled { key.resumed = call.now }
            key.state = .enabled
        }
    }

    func disableKey(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let address = try ownKey(for: "DisableKey", call).address
        change(address, respond) { key throws(AWSError) in
            try key.requireNoDeletion(address)
            key.state = .disabled
        }
    }

    func updateDescription(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        var input = ConstraintChecker(call.input)
        let description = input.string("Description", required: true, length: 0...8_192) ?? ""
        try input.finish()
        let address = try ownKey(for: "UpdateKeyDescription", call).address
        change(address, respond) { key throws(AWSError) in
            try key.requireNoDeletion(address)
            key.description = description
        }
    }

    func scheduleDeletion(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        var input = ConstraintChecker(call.input)
        let days = input.integer("PendingWindowInDays", range: 7...30) ?? 30
        try input.finish()
        let context: ConditionValues = [("kms:ScheduleKeyDeletionPendingWindowInDays", ["\(days)"])]
        let address = try ownKey(for: "ScheduleKeyDeletion", call, context: context).address
        let date = call.now + .seconds(days * 86_400)
        let output: JSONObject = [
            "KeyId": .string(address.kmsARN), "DeletionDate": date.jsonSeconds, "KeyState": "PendingDeletion",
            "PendingWindowInDays": .integer(days),
        ]
        change(address, respond, output: output) { key throws(AWSError) in
            try key.requireNoDeletion(address)
            key.state = .pendingDeletion(date)
        }
    }

    func cancelDeletion(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let address = try ownKey(for: "CancelKeyDeletion", call).address
        change(address, respond, output: ["KeyId": .string(address.kmsARN)]) { key throws(AWSError) in
            guard let date = key.state.deletionDate else {
                throw AWSError(.invalidState, "\(address.kmsARN) is not pending deletion.")
            }
            // After a crash, its data may already be erased.
            guard call.now < date else {
                throw AWSError(.invalidState, "The waiting period of \(address.kmsARN) has ended.")
            }
            key.state = .disabled
        }
    }

    private static func metadata(_ key: ManagedKey, _ address: ResourceKey) -> JSONObject {
        var fields: JSONObject = [
            "AWSAccountId": .string(address.account.description), "KeyId": .string(address.name),
            "Arn": .string(address.kmsARN), "CreationDate": key.created.jsonSeconds,
            "Enabled": .bool(key.state == .enabled), "KeyState": .string(key.state.name),
            "Description": .string(key.description), "KeyManager": "CUSTOMER", "MultiRegion": false,
            "EncryptionAlgorithms": .array([.string(algorithm)]),
        ]
        for (name, value) in fixedFields { fields.put(name, value) }
        fields.put("DeletionDate", key.state.deletionDate?.jsonSeconds)
        return ["KeyMetadata": .object(fields)]
    }
}
