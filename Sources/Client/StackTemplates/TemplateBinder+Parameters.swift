import SansIO
import TemplateTree

extension TemplateBinder {
    private static let maximumNames: Int = 300

    mutating func bindParameters() {
        let given: [TextKey: String] = givenParameters()
        var steps: Int = AllowedPattern.maximumSteps
        for parameter in template.parameters {
            let key: TextKey = TextKey(parameter.name)
            var value: ParameterValue?
            if let text = given[key] ?? parameter.defaultValue {
                value = parameter.value(from: text, steps: &steps, &evaluator.mistakes)
                let shown: String? = parameter.isSecret ? nil : text
                settings.append(BoundTemplate.Setting(name: parameter.name, text: shown, isDefault: given[key] == nil))
            } else {
                let note: String = parameter.isStored ? "; the value, not its key in Systems Manager" : ""
                missing.append("\(Mistakes.quote(parameter.name)) (line \(parameter.line)\(note))")
            }
            evaluator.scope.parameters.updateValue(value, forKey: key)
            evaluator.lacksParameters = evaluator.lacksParameters || value == nil
        }
    }

    mutating func reportMissing() {
        guard !missing.isEmpty else { return }
        evaluator.mistakes.add(line: nil, "these parameters need a value: \(Self.list(Self.distinct(missing)))")
    }

    /// The values of declared parameters. Those of dynamic references go into the scope.
    private mutating func givenParameters() -> [TextKey: String] {
        let names: [String] = template.parameters.map(\.name)
        let declared: Set<TextKey> = Set(names.map { TextKey($0) })
        var given: [TextKey: String] = [:]
        var unknown: [String] = []
        for parameter in inputs.parameters {
            // Conditions decide which references are used, so a value may be unused.
            let isReference: Bool = DynamicReference.isName(parameter.name)
            let name: String = isReference ? DynamicReference.canonical(parameter.name) : parameter.name
            if given.updateValue(parameter.text, forKey: TextKey(name)) != nil {
                evaluator.mistakes.add(line: nil, "the parameter \(Mistakes.quote(name)) is given twice")
            } else if isReference {
                supply(parameter.text, for: name)
            } else if !declared.contains(TextKey(name)) {
                let hint: String = evaluator.mistakes.hint(for: name, among: names)
                unknown.append(Mistakes.quote(name) + (hint.isEmpty ? "" : " (\(hint.dropFirst(2)))"))
            }
        }
        if !unknown.isEmpty {
            evaluator.mistakes.add(line: nil, "the template does not have these parameters: \(Self.list(unknown))")
        }
        return given
    }

    private mutating func supply(_ text: String, for name: String) {
        let limit: Int = DynamicReference.maximumValueBytes
        if text.utf8.count > limit {
            evaluator.mistakes.add(line: nil, "the parameter \(Mistakes.quote(name)) is longer than \(limit) bytes")
        }
        evaluator.scope.supplied[TextKey(name)] = text
        let shown: String? = DynamicReference.isSecret(name) ? nil : text
        settings.append(BoundTemplate.Setting(name: name, text: shown, isDefault: false))
    }

    private static func list(_ names: [String]) -> String {
        let shown: String = names.prefix(maximumNames).joined(separator: ", ")
        return names.count > maximumNames ? "\(shown) and \(names.count - maximumNames) more" : shown
    }
}
