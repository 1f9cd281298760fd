import Authorization
import EventModel
import SansIO
import ServiceKit
import StorePorts

/// A key that a tenant manages. The store encrypts its row, and with it the material, under the account key.
package struct ManagedKey {
    package enum State: Equatable {
        case enabled
        case disabled
        case pendingDeletion(Timestamp)

        package var name: String {
            switch self {
            case .enabled: "Enabled"
            case .disabled: "Disabled"
            case .pendingDeletion: "PendingDeletion"
            }
        }

        package var fault: KeyFault.Reason? {
            switch self {
            case .enabled: nil
            case .disabled: .disabled
            case .pendingDeletion: .pendingDeletion
            }
        }

        package var deletionDate: Timestamp? {
            if case .pendingDeletion(let date) = self { date } else { nil }
        }
    }

    /// Automatic rotation.
    package struct Rotation {
        package let days: Int
        /// The start of the current period.
        package var since: Timestamp

        package init(days: Int, since: Timestamp) {
            self.days = days
            self.since = since
        }

        package var next: Timestamp { since + .seconds(days * 86_400) }
    }

    /// The condition keys that are the same for all keys.
    package static let conditionKeys: ConditionValues = [
        ("kms:KeySpec", ["SYMMETRIC_DEFAULT"]), ("kms:KeyUsage", ["ENCRYPT_DECRYPT"]), ("kms:KeyOrigin", ["AWS_KMS"]),
        ("kms:MultiRegion", ["false"]),
    ]

    package let created: Timestamp
    package var description: String = ""
    package var state: State = .enabled
    /// Nil until the owner sets one.
    package var policy: String?
    package var tags: [Tag] = []
    package var rotation: Rotation?
    package var onDemandRotations: Int = 0
    /// The last change that may have ended a pause. The maximum age of deliveries counts from here.
    package var resumed: Timestamp?
    /// All versions, oldest first. The last one encrypts.
    var material: [[UInt8]] = []

    package init(created: Timestamp) { self.created = created }

    /// The policy, or the default one (spec: kms §3).
    package func policyText(at address: ResourceKey) -> String {
        policy ?? """
            {"Version":"2012-10-17","Id":"key-default-1","Statement":[{"Sid":"Enable IAM User Permissions",\
            "Effect":"Allow","Principal":{"AWS":"arn:\(ARN.partition(of: address.region)):iam::\(address.account):root"},\
            "Action":"kms:*","Resource":"*"}]}
            """
    }

    package func currentMaterialID(at address: ResourceKey) -> String {
        KeyCiphertext(under: address, version: UInt32(material.count - 1)).materialID
    }

    /// When the key is deleted or rotated next, by the wall clock.
    var due: Timestamp? { state == .enabled ? rotation?.next : state.deletionDate }
}

extension ManagedKey: TaggedRecord {
    package static let kind: ResourceKey.Kind = ResourceKey.Kind("kms-key")
    package static let restoration: Restoration = .staysLatestUnlessPurged
    package static let pluralName: String = "KMS keys"
    package static let maximumTags: Int = 50

    package init?(_ object: JSONObject) {
        let versions = object["material"]?.array ?? []
        let material = versions.compactMap { $0.string.flatMap { Hexadecimal.bytes($0) } }
        guard let created = object.time("created"), let isEnabled = object["enabled"]?.bool, !material.isEmpty,
            material.count(where: { $0.count == CipherSize.key }) == versions.count
        else { return nil }
        self.init(created: created)
        self.material = material
        state = object.time("deletion").map(State.pendingDeletion) ?? (isEnabled ? .enabled : .disabled)
        description = object["description"]?.string ?? ""
        policy = object["policy"]?.string
        resumed = object.time("resumed")
        onDemandRotations = object["onDemandRotations"]?.integer ?? 0
        if let days = object["rotationDays"]?.integer {
            guard (90...2_560).contains(days), let since = object.time("rotationSince") else { return nil }
            rotation = Rotation(days: days, since: since)
        }
    }

    package var object: JSONObject {
        var object: JSONObject = [
            "created": .integer(created.milliseconds), "enabled": .bool(state == .enabled),
            "description": .string(description), "onDemandRotations": .integer(onDemandRotations),
            "material": .array(material.map { .string(Hexadecimal.text($0)) }),
        ]
        object["deletion"] = state.deletionDate.map { .integer($0.milliseconds) }
        object["policy"] = policy.map(JSONValue.string)
        object["resumed"] = resumed.map { .integer($0.milliseconds) }
        object["rotationDays"] = rotation.map { .integer($0.days) }
        object["rotationSince"] = rotation.map { .integer($0.since.milliseconds) }
        return object
    }
}

extension JSONObject {
    /// Rows can come from another cell, so a time must leave room for arithmetic.
    func time(_ field: String) -> Timestamp? {
        self[field]?.integer.flatMap { (0..<1 << 50).contains($0) ? Timestamp(milliseconds: Int64($0)) : nil }
    }
}
