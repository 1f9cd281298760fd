import TemplateTree

/// Finds keys without a value in the resources of a template. The default would be deployed instead, such as a queue without its key.
enum EmptyValues {
    /// Documents in which `null` has a meaning, or that are not deployed.
    private static let freeDocuments: Set<String> = [
        "Definition", "DefinitionBody", "EventPattern", "Metadata", "Pattern",
    ]

    /// Runs before SAM's transform, which drops such keys.
    static func refuse(in root: TemplateNode, _ mistakes: inout Mistakes) {
        for section in ["Resources", "Globals"] {
            for entry in root[section]?.members ?? [] { refuse(below: entry.value, &mistakes) }
        }
    }

    private static func refuse(below node: TemplateNode, _ mistakes: inout Mistakes) {
        for element in node.list ?? [] { refuse(below: element, &mistakes) }
        for member in node.members ?? [] {
            let value: TemplateNode = member.value
            if value.isNull, !["Metadata", "Properties"].contains(member.key) {
                mistakes.add(value, "\(Mistakes.quote(member.key)) has no value: write one, or remove the key")
            } else if member.key == "Fn::If", let empty = value.list?.dropFirst().first(where: \.isNull) {
                mistakes.add(empty, "a branch of Fn::If has no value: write one, or !Ref AWS::NoValue")
            } else if member.key == "Tags", value.members != nil, value.call == nil {
                // In a mapping of tags, SAM takes no value for the empty text.
                continue
            } else if !freeDocuments.contains(member.key) {
                refuse(below: value, &mistakes)
            }
        }
    }
}
