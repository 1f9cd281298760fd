import EventModel
import SansIO
import TemplateTree

/// A resource resolves the alias of its key only when it is set. So it would keep the former key of an alias, and fail once that is deleted.
struct KeyAliases {
    static let properties: [String] = ["KmsMasterKeyId", "KmsKeyIdentifier", "KmsKeyArn", "KmsKeyId"]
    /// A retained bus has its `KmsKeyIdentifier` in this property.
    private static let block: String = "EncryptionConfiguration"

    private struct Use {
        let logicalID: String
        /// A name or an ARN.
        let identifier: String
    }

    private var uses: [Use] = []
    private var retargeted: [Step] = []

    mutating func note(_ wanted: Wanted, of step: Step) {
        guard step.kind != .create else { return }
        let former: JSONObject = step.entry.earliest.properties
        if step.entry.type == "AWS::KMS::Alias", former["TargetKeyId"] != wanted.known["TargetKeyId"] {
            retargeted.append(step)
        }
        for property in Self.properties + [Self.block] where former[property] == wanted.known[property] {
            guard let identifier = (former[property]?.object?["KmsKeyIdentifier"] ?? former[property])?.string else {
                continue
            }
            uses.append(Use(logicalID: step.resource.logicalID, identifier: identifier))
        }
    }

    var problems: [TemplateError] {
        retargeted.compactMap { (alias: Step) -> TemplateError? in
            guard let name = alias.entry.name else { return nil }
            let users: [Use] = uses.filter { $0.identifier == name || $0.identifier.hasSuffix(":" + name) }
            guard !users.isEmpty else { return nil }
            return alias.resource.error(
                "it cannot point to another key, because these would keep the former one: "
                    + "\(users.map(\.logicalID).joined(separator: ", ")). Give them the new key's ARN, or rename the alias"
            )
        }
    }
}
