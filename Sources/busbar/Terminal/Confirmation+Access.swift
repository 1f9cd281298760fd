import AccessReview

extension Confirmation {
    /// A change that would not do what its command says.
    struct Refused: Error, CustomStringConvertible {
        let reasons: [String]

        var description: String { reasons.joined(separator: "; ") }
    }

    /// Throws if the change breaks a rule of access, or if it gives access that the command does not name and nobody agrees.
    static func review(_ change: AccessChange, yes: Bool) throws {
        switch change.verdict {
        case .apply:
            return
        case .needsConsent(let gains):
            try review(gains: gains, yes: yes)
        case .refuse(let reasons):
            throw Refused(reasons: reasons)
        }
    }

    /// The same for the ``AccessChange/gains`` that another process has found.
    static func review(gains: [String], yes: Bool) throws {
        guard !gains.isEmpty else { return }
        try ask(consequences: gains.map { "Gain: \($0)." }, question: "Give this access?", yes: yes)
    }
}
