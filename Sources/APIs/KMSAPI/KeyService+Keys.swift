import AWSWire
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

    var keyOperations: [DeclaredOperation] {
        [
            createKey, scheduleDeletion,
            KeyOperation<Void>("DescribeKey", on: anyKey(in: "KeyId"), audit: .read).ignoring([.grantTokens])
                .returning { [self] request throws(AWSError) in Self.metadata(try key(request.address), request.address)
                },
            AWSOperation("ListKeys", on: .account, audit: .read, decode: Self.keyListing).returning {
                [self] request in
                let (account, region) = (request.address, request.call.region)
                let ids: [String] = request.fields.hasOwn ? catalog.keys.names(of: account, region: region) : []
                return request.fields.page.output("Keys", ids) { id in
                    ["KeyId": .string(id), "KeyArn": .string(catalog.keys.key(id, of: account, region: region).kmsARN)]
                }
            },
            managing("EnableKey").run { [self] request, respond in
                change(request.address, respond) { key throws(AWSError) in
                    try key.requireNoDeletion(request.address)
                    if key.state != .enabled { key.resumed = request.call.now }
                    key.state = .enabled
                }
            },
            managing("DisableKey").run { [self] request, respond in
                change(request.address, respond) { key throws(AWSError) in
                    try key.requireNoDeletion(request.address)
                    key.state = .disabled
                }
            },
            managing("UpdateKeyDescription", audit: .change("KeyId Description")) {
                $0.string("Description", required: true, length: 0...8_192) ?? ""
            }
            .run { [self] request, respond in
                change(request.address, respond) { key throws(AWSError) in
                    try key.requireNoDeletion(request.address)
                    key.description = request.fields
                }
            },
            managing("CancelKeyDeletion").run(cancelDeletion),
        ]
    }

    private var createKey: DeclaredOperation {
        typealias Fields = (description: String, policy: String?, tags: TagList)
        let keys = ManagedKey.conditionKeys.map(\.key) + [KeyCatalog.lockoutKey]
        let newKey = Resolver<Bool>([], keys: keys, name: Self.mayLockOut) {
            KeyCatalog.newKey(of: $1.caller.account, in: $1.region, mayLockOut: $0)
        }
        let audit = AuditRule.change(
            "Description Policy BypassPolicyLockoutSafetyCheck KeySpec KeyUsage Tags KeyMetadata"
        )
        return AWSOperation<Bool, Fields>("CreateKey", on: newKey, audit: audit) { input throws(AWSError) in
            let description = input.string("Description", length: 0...8_192) ?? ""
            let policy = input.string("Policy", length: 1...131_072)
            for (name, value) in Self.fixedFields where input.string(name) ?? value != value {
                throw AWSError(.unsupported, "Busbar supports only the \(name) \(value).")
            }
            return (description, policy, try Self.tags(&input, required: false))
        }
        .validating { [self] request throws(AWSError) in
            try refuse(["MultiRegion", "CustomKeyStoreId", "XksKeyId"], in: request.call)
        }
        .tagging(as: "kms:TagResource") { $0.fields.tags }
        .checking(Self.lockoutCheck)
        .run { [self] request, respond throws(AWSError) in
            let (call, fields) = (request.call, request.fields)
            var key = ManagedKey(created: call.now)
            (key.description, key.policy, key.tags) = (fields.description, fields.policy, fields.tags.tags)
            let id = EventID.make(using: &router.context.generator)
            let address = catalog.keys.key(id, of: call.caller.account, region: call.region)
            try checkPolicy(of: key, at: address, mayLockOut: request.address, request.access)
            guard catalog.isStoreEncrypted else {
                throw AWSError(.unsupported, "No key can be created, because \(KeyCatalog.unencryptedStore).")
            }
            catalog.create(key, at: address) { result in
                respond(result.map { Self.metadata($0, address) }.mapError { AWSError($0) })
            }
        }
    }

    private var scheduleDeletion: DeclaredOperation {
        managing("ScheduleKeyDeletion", audit: .change("KeyId PendingWindowInDays DeletionDate")) {
            $0.integer("PendingWindowInDays", range: 7...30) ?? 30
        }
        .condition("kms:ScheduleKeyDeletionPendingWindowInDays") { "\($0.fields)" }
        .run { [self] request, respond in
            let (address, days) = (request.address, request.fields)
            let date = request.call.now + .seconds(days * 86_400)
            let output: JSONObject = [
                "KeyId": .string(address.kmsARN), "DeletionDate": date.jsonSeconds, "KeyState": "PendingDeletion",
                "PendingWindowInDays": .integer(days),
            ]
            change(address, respond, output: output) { key throws(AWSError) in
                try key.requireNoDeletion(address)
                key.state = .pendingDeletion(date)
            }
        }
    }

    private func cancelDeletion(_ request: Request<ResourceKey, Void>, _ respond: @escaping Respond) {
        let address = request.address
        change(address, respond, output: ["KeyId": .string(address.kmsARN)]) { key throws(AWSError) in
            guard let date = key.state.deletionDate else {
                throw AWSError(.invalidState, "\(address.kmsARN) is not pending deletion.")
            }
            // After a crash, its data may already be erased.
            guard request.call.now < date else {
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
        fields.put("CurrentKeyMaterialId", key.currentMaterialID(at: address))
        fields.put("DeletionDate", key.state.deletionDate?.jsonSeconds)
        return ["KeyMetadata": .object(fields)]
    }
}
