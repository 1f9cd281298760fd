import EventModel
import StackTemplates
import TemplateTree

/// What types need to complete and to refuse properties.
extension StackValue {
    package var isNull: Bool { content == .scalar(.null) }

    /// The text of a scalar that a message may quote.
    package var publicText: String? { isSecret ? nil : text }

    package func error(_ message: String) -> TemplateError { TemplateError(line: line, message) }

    /// The mapping with another value for a key; nil removes the key. Anything but a mapping stays as it is.
    package func setting(_ key: String, to value: StackValue?) -> StackValue {
        guard var members else { return self }
        let index: Int = members.firstIndex { $0.key == key } ?? members.count
        members.removeAll { $0.key == key }
        if let value { members.insert(Member(key: key, value: value), at: index) }
        return StackValue(line: line, .mapping(members), isSecret: isSecret)
    }

    /// Refuses secrets in the properties by which a resource is found again.
    package func secrecyErrors(in names: [String]) -> [TemplateError] {
        names.compactMap { name in
            guard let value = self[name], value.containsSecret else { return nil }
            return value.error("\(name) cannot be a secret, because the stack must record it to find the resource")
        }
    }
}

extension TemplateErrors {
    package static func throwIfAny(_ errors: [TemplateError]) throws(TemplateErrors) {
        if !errors.isEmpty { throw TemplateErrors(errors) }
    }
}

extension JSONValue {
    /// A string, or the spelling of a number or a truth value.
    package var spelling: String? {
        switch self {
        case .string(let text), .number(let text): text
        case .bool(let value): String(value)
        case .null, .array, .object: nil
        }
    }

    /// Whether it says no more than its absence would.
    package var isBlank: Bool {
        switch self {
        case .string(let text): text.isEmpty
        case .array(let elements): elements.isEmpty
        case .object(let object): object.members.allSatisfy(\.value.isBlank)
        case .null, .bool, .number: false
        }
    }
}
