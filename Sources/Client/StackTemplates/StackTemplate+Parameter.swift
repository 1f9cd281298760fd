import SansIO
import TemplateTree

extension StackTemplate {
    package struct Parameter: Sendable {
        private static let keys: [String] = [
            "AllowedPattern", "AllowedValues", "ConstraintDescription", "Default", "Description", "MaxLength",
            "MaxValue", "MinLength", "MinValue", "NoEcho", "Type",
        ]
        private static let plainTypes: [String] = [
            "CommaDelimitedList", "List<Number>", "List<String>", "Number", "String",
        ]
        private static let storedPrefix: String = "AWS::SSM::Parameter::Value<"
        private static let maximumBytes: Int = 4_096

        package let name: String
        package let line: Int
        /// Nil if the user must give a value.
        package let defaultValue: String?
        package let isSecret: Bool
        package let description: String?
        /// Whether AWS would read the value from Systems Manager.
        let isStored: Bool
        let constraints: ParameterConstraints
        private let isList: Bool

        init?(_ entry: TemplateNode.Member, subject: String, _ mistakes: inout Mistakes) {
            let node: TemplateNode = entry.value
            guard mistakes.expect(node, subject, keys: Self.keys) else { return nil }
            guard let typeNode = node["Type"], let declared = typeNode.text else {
                mistakes.add(node, "\(subject) needs a Type")
                return nil
            }
            let isStored: Bool = declared.hasBytePrefix(Self.storedPrefix)
            let type: String = isStored ? String(declared.dropFirst(Self.storedPrefix.count).dropLast()) : declared
            if !Self.plainTypes.contains(type), !type.hasBytePrefix("AWS::"), !type.hasBytePrefix("List<AWS::") {
                let hint: String = mistakes.hint(for: type, among: Self.plainTypes)
                mistakes.add(typeNode, "\(Mistakes.quote(declared)) is not a type of parameters\(hint)")
            }
            let noEcho: String = mistakes.text("NoEcho", in: node)?.lowercased() ?? "false"
            if noEcho != "true", noEcho != "false" {
                mistakes.add(node["NoEcho"] ?? node, "NoEcho must be true or false")
            }
            let written: String? = mistakes.text("Default", in: node)
            name = entry.key
            line = node.line
            // The default and the constraints of a stored parameter are about its key, not its value.
            defaultValue = isStored ? nil : written
            constraints = isStored ? ParameterConstraints() : ParameterConstraints(node, type: type, &mistakes)
            isSecret = noEcho != "false"
            description = mistakes.text("Description", in: node)
            isList = type == "CommaDelimitedList" || type.hasBytePrefix("List<")
            self.isStored = isStored
        }

        /// Nil if the text violates a constraint. `steps` is what is left for matching patterns.
        func value(from text: String, steps: inout Int, _ mistakes: inout Mistakes) -> ParameterValue? {
            let subject: String = "the parameter \(Mistakes.quote(name))"
            guard text.utf8.count <= Self.maximumBytes else {
                mistakes.add(line: line, "\(subject) is longer than \(Self.maximumBytes) bytes")
                return nil
            }
            var elements: [String] = [text]
            if isList {
                elements = text.utf8.split(separator: UInt8(ascii: ","), omittingEmptySubsequences: false)
                    .map { String(decoding: $0, as: UTF8.self).withoutBlanks }
            }
            for element in elements {
                guard let demand = constraints.violation(by: element, isSecret: isSecret, steps: &steps) else {
                    continue
                }
                let shown: String = isSecret ? "its value" : Mistakes.quote(element)
                mistakes.add(line: line, "\(subject) does not accept \(shown): \(demand)")
                return nil
            }
            return ParameterValue(elements: elements, isList: isList, isSecret: isSecret)
        }
    }
}

/// The value of a parameter or a pseudo parameter.
struct ParameterValue: Sendable {
    /// Exactly one, unless it is a list.
    var elements: [String]
    var isList: Bool = false
    var isSecret: Bool = false
}
