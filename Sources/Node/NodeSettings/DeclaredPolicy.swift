import AccessPolicy

/// A policy in the configuration's files. Its likely mistakes depend on the services, which this module does not know.
package struct DeclaredPolicy: Sendable {
    /// The beginning of each warning.
    var place: String
    let document: PolicyDocument

    package func warnings(with vocabulary: PolicyVocabulary) -> [String] {
        document.advice(with: vocabulary).map { "\(place): \($0)" }
    }
}

extension NodeConfiguration {
    /// ``warnings``, the likely mistakes of the policies, and rotated secrets that cannot move.
    package func allWarnings(with vocabulary: PolicyVocabulary) -> [String] {
        var all: [String] = warnings + declaredPolicies.flatMap { $0.warnings(with: vocabulary) }
        if let warning: String = secrets.warning { all.append(warning) }
        return all
    }
}
