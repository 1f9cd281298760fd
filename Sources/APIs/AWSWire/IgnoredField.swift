import EventModel

/// A request field that is accepted and has no effect. Each one has a row in docs/reference/compatibility.md.
package struct IgnoredField: Sendable {
    /// What happens instead of the effect that the field has at AWS.
    package let consequence: String
    /// Whether the field has its effect on an encrypted store.
    let needsEncryption: Bool
    private let steps: [String]
    private let applies: @Sendable (_ value: JSONValue, _ parent: JSONObject) -> Bool

    package var path: String { steps.joined(separator: ".") }

    /// Declares a field.
    ///
    /// - Parameters:
    ///   - path: field names joined by dots. `*` stands for every key of a map; a list needs no step.
    ///   - consequence: what happens instead.
    ///   - needsEncryption: whether it is ignored only while the store is not encrypted.
    ///   - applies: whether a value asks for something that Busbar does not do. Null, false and empty texts and lists never do.
    package init(
        _ path: String,
        _ consequence: String,
        needsEncryption: Bool = false,
        when applies: @escaping @Sendable (_ value: JSONValue, _ parent: JSONObject) -> Bool = { _, _ in true }
    ) {
        steps = path.split(separator: ".").map(String.init)
        self.consequence = consequence
        self.needsEncryption = needsEncryption
        self.applies = applies
    }

    /// Parameters beside a target's `Arn` that have an effect only for the targets that `isUsed` selects.
    package static func targetParameters(
        _ path: String,
        usedBy isUsed: @escaping @Sendable (ARN) -> Bool = { _ in false }
    ) -> IgnoredField {
        IgnoredField(path, "the parameters are for another kind of target") { _, target in
            target["Arn"]?.string.flatMap { ARN($0) }.map(isUsed) != true
        }
    }

    package func isSet(in request: JSONObject) -> Bool { isSet(in: .object(request), step: 0) }

    private func isSet(in container: JSONValue, step: Int) -> Bool {
        if let elements = container.array { return elements.contains { $0.object != nil && isSet(in: $0, step: step) } }
        guard let object = container.object else { return false }
        if steps[step] == "*" { return object.members.contains { isSet(in: $0.value, step: step + 1) } }
        guard let value = object[steps[step]] else { return false }
        guard step == steps.count - 1 else { return isSet(in: value, step: step + 1) }
        let isEmpty = value.isNull || value.bool == false || value.string == "" || value.array?.isEmpty == true
        return !isEmpty && applies(value, object)
    }
}
