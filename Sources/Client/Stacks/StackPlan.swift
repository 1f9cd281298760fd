import SansIO

/// What a command would do to one resource.
package struct StackChange: Equatable, Sendable {
    package enum Action: String, Sendable {
        case create
        case update
        case replace
        case delete
        /// The resource leaves the stack, and stays as it is.
        case retain
        /// The resource is gone, or is no longer the one that the stack made.
        case forget
    }

    package let action: Action
    package let logicalID: String
    package let type: String
    /// The resource's own name, if it has one and it is known.
    package let name: String?
    /// They name properties, and never their values.
    package let reasons: [String]
    /// The properties that were changed outside the stack, and are repaired.
    package let drift: [String]
    /// The data that the change would destroy, such as "3 messages".
    package internal(set) var contents: String?

    static let lossOfDeny: String = "the repair removes a Deny that was written outside the stack"
    static let lossOfBoundary: String = "it loses a permissions boundary that was set outside the stack"

    /// A boundary counts as a Deny.
    package var removesDeny: Bool { reasons.contains(Self.lossOfDeny) || reasons.contains(Self.lossOfBoundary) }

    package init(
        action: Action,
        logicalID: String,
        type: String,
        name: String?,
        reasons: [String] = [],
        drift: [String] = [],
        contents: String? = nil
    ) {
        self.action = action
        self.logicalID = logicalID
        self.type = type
        self.name = name
        self.reasons = reasons
        self.drift = drift
        self.contents = contents
    }
}

/// The properties of one resource that were changed outside the stack.
package struct StackDrift: Equatable, Sendable {
    package let logicalID: String
    package let properties: [String]
}

/// What a deployment or a deletion would do. It is valid until the stack's record changes.
package struct StackPlan {
    package let name: String
    package let isNew: Bool
    /// In the order of their execution.
    package let changes: [StackChange]
    package let unchangedCount: Int
    package let notes: [String]
    /// Where events are lost, a Deny is lifted or the work of others is undone. Each names its evidence.
    package internal(set) var risks: [String]
    /// What was changed outside the stack, and stays so.
    package let leftDrift: [StackDrift]
    let effects: PlanEffects
    package let outputs: [StackOutput]
    /// The skips and abandons that concern nothing in this stack.
    package let unusedWords: [String]
    /// Whether neither a resource nor the record would change.
    package let isEmpty: Bool
    /// Whether it deletes the stack, deletes or replaces a resource, destroys data, or removes a Deny of somebody else.
    package let needsConsent: Bool
    /// The version of the record that was planned with; zero for a new stack.
    let version: Int
    /// The record as it is stored.
    let former: StackRecord
    /// The record as the command first writes it.
    let record: StackRecord
    /// Nil for a deletion.
    let deployment: Deployment?

    package var isDeletion: Bool { deployment == nil }

    package var destroysData: Bool { changes.contains { $0.contents != nil } }
}

/// The part of a plan that only a deployment has.
struct Deployment {
    var blueprint: Blueprint
    var steps: [Step]
    /// The references to the resources that exist already.
    var values: KnownValues
    /// The entries of skipped resources, which stay in the stack untouched.
    var skipped: Set<TextKey>
    /// The entries that leave the stack at the commit, and are not deleted.
    var retained: Set<TextKey>
    var parameters: [StackRecord.Parameter]
    var exports: ExportUse
    var isForeseen: Bool
}
