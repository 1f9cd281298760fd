import StorePorts

/// Why the catalog refuses a change or a question.
public enum CatalogError: Error, Equatable, Sendable {
    /// There is no such bus.
    case noSuchBus(String)
    /// The bus exists already.
    case busExists(String)
    /// The default bus can be neither created nor deleted.
    case defaultBus
    /// The bus still has rules.
    case busHasRules
    /// There is no such rule on the bus.
    case noSuchRule(rule: String, bus: String)
    /// The rule still has targets.
    case ruleHasTargets
    /// The rule belongs to a service.
    case managedRule(rule: String, service: String)
    /// A quota is used up.
    case limit
    /// A limit in bytes is exceeded; the text for the client.
    case tooLarge(String)
    /// More tags than a resource may have.
    case tooManyTags
    /// There is no statement with that id.
    case noSuchStatement
    /// The policy would be longer than allowed.
    case policyTooLong
    /// There is a resource of this name already; the text for the client.
    case exists(String)
    /// There is no such resource; the text for the client.
    case missing(String)
    /// A request breaks a business rule; the text says which.
    case invalid(String)
    /// The store could not write.
    case store(StoreError)
}
