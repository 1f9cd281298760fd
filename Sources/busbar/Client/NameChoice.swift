import EventModel

/// Chooses a resource by its name, among the ARNs of all that a command could mean.
enum NameChoice {
    /// The name of a rule, with which its ARN ends.
    static func lastPart(of arn: String) -> String { arn.split(separator: "/").last.map(String.init) ?? arn }

    /// Throws unless exactly one has the name, and then says what to type instead.
    static func one(_ kind: String, named name: String, among arns: [String], nameIn: (String) -> String = lastPart)
        throws -> String
    {
        let found: [String] = Set(arns.filter { nameIn($0) == name }).sorted()
        guard let first = found.first else {
            let near: String? = Suggestion.closest(to: name, among: arns.map(nameIn))
            let text: String = "There is no \(kind) \(name).\(near.map { " Did you mean \($0)?" } ?? "")"
            throw SignedCalls.Failure(description: text)
        }
        guard found.count == 1 else {
            let text: String = "The name \(name) is not unique. Give one of these ARNs:"
            throw SignedCalls.Failure(description: text, advice: found.prefix(10).map { "  \($0)" })
        }
        return first
    }
}
