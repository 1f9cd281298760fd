import StackTemplates
import TemplateTree

/// What a command tells the user while it runs.
package enum StackProgress: Equatable, Sendable, CustomStringConvertible {
    case waiting(holder: String, seconds: Int)
    case done(StackChange.Action, logicalID: String, type: String)
    case failed(logicalID: String, reason: String)
    case rollingBack
    case note(String)

    package var description: String {
        switch self {
        case .waiting(let holder, let seconds): "Waiting up to \(seconds) s for the lease of \(holder) to expire"
        case .done(let action, let logicalID, let type): "\(Self.participle(of: action)) \(logicalID) (\(type))"
        case .failed(let logicalID, let reason): "Failed \(logicalID): \(reason)"
        case .rollingBack: "Rolling back"
        case .note(let text): text
        }
    }

    private static func participle(of action: StackChange.Action) -> String {
        switch action {
        case .create: "Created"
        case .update: "Updated"
        case .replace: "Created the replacement of"
        case .delete: "Deleted"
        case .retain: "Retained"
        case .forget: "Forgot"
        }
    }
}

/// Why a command has not succeeded. It contains no secret.
package struct StackError: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Kind: Equatable, Sendable {
        /// Nothing has changed.
        case refused
        case needsConsent
        /// There is no such stack.
        case missing
        /// Another command holds the stack, or has changed it since the plan.
        case busy
        case rolledBack
        /// Something is left to do, and the repeated command continues.
        case incomplete
        /// A read has failed, and nothing has changed.
        case unavailable
    }

    package let kind: Kind
    package let message: String
    package let problems: [TemplateError]

    package init(_ kind: Kind, _ message: String, problems: [TemplateError] = []) {
        self.kind = kind
        self.message = message
        self.problems = problems
    }

    package var description: String { ([message] + problems.map { "  \($0)" }).joined(separator: "\n") }
}

/// A line of the list of stacks.
package struct StackSummary: Equatable, Sendable {
    package let name: String
    package let status: StackStatus
    package let resourceCount: Int
    /// In seconds since 1970.
    package let updatedAt: Double?
    /// Who has the lease, while it lasts.
    package let holder: String?
}

/// A stack as its record describes it.
package struct StackDescription {
    package struct Resource: Equatable, Sendable {
        package let logicalID: String
        package let type: String
        /// What `Ref` gives; nil until the creation is recorded.
        package let reference: String?
        package let state: String
    }

    package let summary: StackSummary
    package let id: String
    /// Those that were given. Secrets are masked.
    package let parameters: [StackInputs.Value]
    package let tags: [StackTag]
    package let resources: [Resource]
    package let outputs: [StackOutput]
    /// Where the last command has failed.
    package let failure: String?
}
