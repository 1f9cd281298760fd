/// Something that was not applied, because it has a mistake.
package struct ReloadRefusal: Equatable, Sendable, CustomStringConvertible {
    package var file: String
    package var line: Int?
    /// The account, user, role or access key; nil when it is about something else.
    package var entry: String?
    package var reason: String

    package init(file: String, line: Int? = nil, entry: String? = nil, reason: String) {
        self.file = file
        self.line = line
        self.entry = entry
        self.reason = reason
    }

    /// Refuses a file as a whole.
    package init(unreadable file: String, _ error: any Error) {
        let problems = (error as? ConfigurationFile.Invalid)?.problems ?? ["\(error)"]
        self.init(file: file, reason: "nothing of this file changes: \(problems.joined(separator: "; "))")
    }

    /// The command that applies what needs a confirmation.
    package static let confirmation: String = "`busbar config reload --yes`"

    package var needsConfirmation: Bool { reason.hasSuffix(Self.confirmation) }

    package var description: String {
        let place = line.map { "\(file) line \($0)" } ?? file
        return "\(place): \(entry.map { "\($0): " } ?? "")\(reason)"
    }
}

extension ChangePlan {
    /// Announces the edits of an earlier file, given the names of their settings. A restart does not apply them.
    package mutating func noteEarlierFile(changing names: [String]) {
        guard !names.isEmpty else { return }
        steps.append(
            "Note: the configuration is an earlier version, so only \(ReloadRefusal.confirmation) changes "
                + names.joined(separator: ", ")
        )
    }
}
