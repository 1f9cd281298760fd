import SansIO
import TemplateTree

extension ServerlessFunction {
    /// A change of these does not need a new version.
    private static let unversionedProperties: [String] = ["FunctionName", "ReservedConcurrentExecutions", "Tags"]

    /// AWS appends the value of a parameter too. That is not known yet, so an alias with such a name has no suffix.
    func idOfAlias(named name: TemplateNode) -> String {
        guard !ServerlessNodes.isIntrinsic(name) else { return "\(id)Alias" }
        let bytes: [UInt8] = Array((name.text ?? "").utf8)
        let letters: [UInt8] = bytes.map { (byte: UInt8) -> UInt8 in
            if byte == UInt8(ascii: "-") { return UInt8(ascii: "D") }
            return byte == UInt8(ascii: "_") ? UInt8(ascii: "U") : byte
        }
        let isDigit: (UInt8) -> Bool = { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
        let isLetter: (UInt8) -> Bool = { (UInt8(ascii: "a")...UInt8(ascii: "z")).contains($0 | 0x20) }
        guard bytes.count <= 128, !bytes.allSatisfy(isDigit), letters.allSatisfy({ isDigit($0) || isLetter($0) }) else {
            output.refuse(name, "AutoPublishAlias must have up to 128 letters, digits, - and _, and not only digits")
            return "\(id)Alias"
        }
        return "\(id)Alias\(String(decoding: letters, as: UTF8.self))"
    }

    /// AWS publishes a version by giving it a logical id with a hash of the code's location. Here the code is local, and parameters
    /// are not known yet. So the id is constant, and the version has a copy of the function's properties, whose change replaces it.
    func addAlias(_ name: TemplateNode, of properties: [TemplateNode.Member], _ fields: ServerlessFields) {
        guard let aliasID else { preconditionFailure("A function with AutoPublishAlias has the id of its alias.") }
        let nodes: ServerlessNodes = ServerlessNodes(line: name.line)
        let versionID: String = "\(id)Version"
        // Every change publishes a version, whatever this says.
        _ = fields.flag("AutoPublishAliasAllProperties")
        let versioned: [TemplateNode.Member] = properties.filter { !Self.unversionedProperties.contains($0.key) }
        let version: TemplateNode = nodes.mapping([
            "FunctionName": nodes.reference(id), "Description": fields.take("VersionDescription"),
            "FunctionProperties": nodes.mapping([:], and: versioned),
        ])
        let ownPolicy: TemplateNode? = fields.take("VersionDeletionPolicy")
        let policy: TemplateNode = deletionPolicy ?? ownPolicy ?? nodes.text("Retain")
        let whenReplaced: TemplateNode = policy.text == "RetainExceptOnCreate" ? nodes.text("Retain") : policy
        generate(
            versionID,
            "AWS::Lambda::Version",
            version,
            attributes: ["DeletionPolicy": policy, "UpdateReplacePolicy": whenReplaced]
        )
        let alias: TemplateNode = nodes.mapping([
            "Name": name, "FunctionName": nodes.reference(id),
            "FunctionVersion": nodes.attribute("Version", of: versionID),
            "ProvisionedConcurrencyConfig": fields.take("ProvisionedConcurrencyConfig"),
        ])
        generate(aliasID, "AWS::Lambda::Alias", alias)
        output.references.add("Version", of: id, as: versionID)
        output.references.add("Alias", of: id, as: aliasID)
    }
}
