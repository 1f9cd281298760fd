import SansIO
import StackTemplates

/// What the user wants to deploy.
package struct StackRequest {
    package var name: String
    package var template: StackTemplate
    /// A parameter that is left out keeps the value that it was last given.
    package var parameters: [StackInputs.Value]
    /// Nil keeps the stack's tags.
    package var tags: [StackTag]?
    /// Logical ids, types, `LOGICAL_ID.Property`, `TYPE.Property` or `line:N`.
    package var skips: [String]
    /// The logical ids of resources that the stack forgets instead of deleting them.
    package var abandons: [String]
    /// The logical ids of resources whose names may change in spite of a Deny, `tag:KEY` for a tag, or `*`. All other risks remain.
    package var accepts: [String] = []
    /// Whether drift is also undone in the properties that the template does not change.
    package var repairsDrift: Bool = false
    /// The outputs of stacks that are deployed before this one. A plan that relies on them cannot be applied.
    package var foreseenExports: [StackOutput] = []

    package init(
        name: String,
        template: StackTemplate,
        parameters: [StackInputs.Value] = [],
        tags: [StackTag]? = nil,
        skips: [String] = [],
        abandons: [String] = []
    ) {
        self.name = name
        self.template = template
        self.parameters = parameters
        self.tags = tags
        self.skips = skips
        self.abandons = abandons
    }
}

/// What the user has agreed to.
package struct StackConsent: Equatable, Sendable {
    /// The deletions and replacements of the plan.
    package var deletes: Bool
    /// Deleting a resource that holds data, also in a rollback.
    package var destroysData: Bool
    /// See ``StackPlan/risks``.
    package var acceptsRisks: Bool

    package init(deletes: Bool = false, destroysData: Bool = false, acceptsRisks: Bool = false) {
        self.deletes = deletes
        self.destroysData = destroysData
        self.acceptsRisks = acceptsRisks
    }
}
