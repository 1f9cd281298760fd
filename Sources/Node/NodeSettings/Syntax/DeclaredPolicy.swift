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
